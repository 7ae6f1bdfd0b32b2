namespace Gache.Outside;

/// <summary>Runs a few tests of <c>/ui</c> in Firefox behind HAProxy. The long forms run all of them there.</summary>
public sealed class UiFirefoxTests
{
    [Fact]
    public async Task Items_are_edited_and_followed_in_Firefox_behind_HAProxy()
    {
        BrowserSetup.Current = new(IsFirefox: true, IsBehindHaproxy: true);
        await using var three = new UiCollectionTests.Three();
        await three.InitializeAsync();
        await using var edits = new UiEditTests(three);

        await edits.An_item_of_a_list_that_has_moved_is_saved_only_after_the_user_has_found_it_again();
        await edits.InitializeAsync();
        await edits.A_binary_value_is_edited_with_escapes_and_keeps_its_TTL();
        await new UiCollectionTests(three).A_filter_pages_through_all_matches_and_follows_changes();
    }
}
