using Gache.Primitives;
using Gache.Tests;
using Xunit;

namespace Gache.Raft.Tests.Stories;

/// <summary>
/// Runs each file in <c>stories</c> as one test. With <c>GACHE_REWRITE_STORIES=1</c> before the test command, the present output is written
/// into the sources. Read the difference, then commit it or fix the core.
/// </summary>
public sealed class StoryTests
{
    private const string RewriteVariable = "GACHE_REWRITE_STORIES";
    private const string SourceFolder = "tests/Gache.Raft.Tests/Stories/stories";

    private static readonly string Folder = Path.Combine(AppContext.BaseDirectory, "Stories", "stories");

    public static TheoryData<string> Stories =>
        [.. Directory.EnumerateFiles(Folder, "*.txt").Select(path => Path.GetFileNameWithoutExtension(path)).Order(StringComparer.Ordinal)];

    [Theory]
    [MemberData(nameof(Stories))]
    public void A_story_has_the_output_that_its_file_expects(string story)
    {
        var file = new StoryFile(Read(story));
        string told = file.With(Tell(file, story));
        if (Environment.GetEnvironmentVariable(RewriteVariable) == "1")
        {
            File.WriteAllText(Path.Combine(Clone.Root, SourceFolder, story + ".txt"), told);
            return;
        }

        // A changed line of output loses its explanation, so the texts are equal only if all outputs are equal.
        if (told != Read(story)) Assert.Fail($"{story} has another output ({RewriteVariable}=1 writes it into the story):\n\n{told}");
    }

#if DEBUG
    /// <summary>Shows that the stories can find faults: with a planted fault, its story has another output or breaks a property.</summary>
    [Theory]
    [InlineData("old-term-commit", PlantedFault.OldTermCommittedByCounting)]
    [InlineData("late-durable", PlantedFault.LateDurableCounted)]
    [InlineData("follower-answers-after-sync", PlantedFault.AnswerBeforeSync)]
    [InlineData("read-waits-for-its-round", PlantedFault.ReadConfirmedByEarlierRound)]
    [InlineData("vote-survives-restart", PlantedFault.VoteNotPersisted)]
    [InlineData("two-leaders-change-one-voter", PlantedFault.VotersChangedBeforeOwnEntry)]
    public void A_story_has_another_output_when_its_fault_is_planted(string story, PlantedFault fault)
    {
        var file = new StoryFile(Read(story));
        Planted.Active = fault;
        try
        {
            Assert.NotEqual(Read(story), file.With(Tell(file, story)));
        }
        catch (StoryBrokenException)
        {
            // The story could not continue as written, or it broke a property of figure 3.
        }
        finally
        {
            Planted.Active = PlantedFault.None;
        }
    }
#endif

    private static List<IReadOnlyList<string>> Tell(StoryFile file, string story)
    {
        var teller = new Storyteller();
        var outputs = new List<IReadOnlyList<string>>();
        foreach (StoryBlock block in file.Blocks)
        {
            try
            {
                outputs.Add(teller.Tell(block));
            }
            catch (Exception e)
            {
                string before = string.Join('\n', outputs.Select((output, at) => $"line {file.Blocks[at].Line}:\n{string.Join('\n', output)}"));
                throw new StoryBrokenException($"{story}.txt, line {block.Line}: {e.Message}\n{before}", e);
            }
        }

        return outputs;
    }

    private static string Read(string story) => File.ReadAllText(Path.Combine(Folder, story + ".txt"));

    private sealed class StoryBrokenException(string message, Exception inner) : Exception(message, inner);
}
