using System.CommandLine;
using System.Globalization;
using Gache.Cli.CommandLine;
using Gache.Cli.Terminals;
using Gache.Client;
using Gache.Primitives;
using Gache.Store;

namespace Gache.Cli.Values;

/// <summary>The commands <c>gache set</c> and <c>gache del</c>. They print nothing when they succeed.</summary>
internal static class WriteCommands
{
    private const string ExitCodes =
        "Exit codes: 0 done; 2 the condition failed; 1 refused; 64 the command line is not valid; 69 no node answers.";

    private static readonly TimeSpan LongestTtl = TimeSpan.FromDays(3650);

    /// <summary>Creates <c>gache set</c>.</summary>
    public static Command CreateSet(Terminal terminal)
    {
        Argument<string> key = ValueCommand.KeyArgument();
        var value = new Argument<string?>("VALUE") { Description = "The value [the bytes of stdin]", Arity = ArgumentArity.ZeroOrOne };
        Option<TimeSpan?> ttl = TimeOption.Create(
            "--ttl", "The time after which the key expires, as in 30s or 7d [never]", TimeSpan.FromMilliseconds(1), LongestTtl);
        var ifMissing = new Option<bool>("--if-missing")
        {
            Description = "Sets the value only if the key does not exist",
            Arity = ArgumentArity.Zero,
        };
        Option<ulong?> ifRevision = RevisionOption();
        var type = new Option<string?>("--type")
        {
            HelpName = "TYPE", Description = "string or json [json for an object or array that replaces a document; else string]",
        };
        var merge = new Option<bool>("--merge")
        {
            Description = "Merges the value into a JSON document, which keeps its TTL", Arity = ArgumentArity.Zero,
        };
        return new Command("set", $"Sets the value of a key.\n{ExitCodes}") { key, value, ttl, ifMissing, ifRevision, type, merge }
            .WithExamples("gache set app/color blue --ttl 1h", "gache set app/logo < logo.png", "gache set app/color red --if-revision 7")
            .Runs(terminal, async (parse, client) =>
            {
                if (parse.GetValue(ifMissing) && parse.GetValue(ifRevision) is not null)
                    return terminal.Refuse(ToolExitCode.Usage, "give either --if-missing or --if-revision");
                string? kind = parse.GetValue(type) is { } given ? TypedText.Clean(given).ToLowerInvariant() : null;
                if (kind is not (null or "string" or "json")) return terminal.Refuse(ToolExitCode.Usage, "--type must be string or json");
                if (parse.GetValue(merge) && (kind == "string" || parse.GetValue(ttl) is not null || parse.GetValue(ifMissing)))
                    return terminal.Refuse(ToolExitCode.Usage, "--merge cannot be combined with --ttl, --if-missing or --type string");
                string? typed = parse.GetValue(value);
                if (typed is null && terminal.CanAsk)
                    return terminal.Refuse(ToolExitCode.Usage, "the value is missing: type it after the key, or give a file with < FILE");
                GacheBytes bytes = typed is null ? await ReadInputAsync(terminal).ConfigureAwait(false) : (GacheBytes)typed;

                // An unset variable under cron looks like this, and so does a failed command before a pipe.
                if (typed is null && bytes.Length == 0 && !terminal.IsInputFile)
                    return terminal.Refuse(ToolExitCode.Usage, "the value is missing, and stdin is empty. For an empty value, type ''");
                if (bytes.Length > StoreLimits.MaxValueBytes)
                {
                    string most = ByteSize.Format(StoreLimits.MaxValueBytes);
                    return terminal.Refuse(ToolExitCode.Failed, $"the input has more than {most}, which is the limit for a value");
                }

                GacheCondition condition = parse.GetValue(ifMissing) ? GacheCondition.IfMissing : ConditionOf(parse, ifRevision);
                string name = parse.GetRequiredValue(key);
                GacheOperation write = parse.GetValue(merge) ? GacheOperation.PatchDocument(name, bytes, condition)
                    : kind == "json" || (kind is null && await ReplacesDocumentAsync(client, name, bytes).ConfigureAwait(false))
                    ? GacheOperation.SetDocument(name, bytes, parse.GetValue(ttl), condition)
                    : GacheOperation.Set(name, bytes, parse.GetValue(ttl), condition);
                return Report(terminal, name, await client.ExecuteAsync(write).ConfigureAwait(false));
            });
    }

    /// <summary>Creates <c>gache del</c>.</summary>
    public static Command CreateDelete(Terminal terminal)
    {
        var keys = new Argument<string[]>("KEY")
        {
            Description = "The keys. A missing key is not an error", Arity = ArgumentArity.ZeroOrMore,
        };
        var prefix = new Option<string?>("--prefix") { HelpName = "PREFIX", Description = "Deletes all keys that begin with PREFIX" };
        var dryRun = new Option<bool>("--dry-run") { Description = "With --prefix: only counts the keys", Arity = ArgumentArity.Zero };
        Option<ulong?> ifRevision = RevisionOption();
        return new Command("del", $"Deletes keys.\n{ExitCodes}") { keys, prefix, dryRun, ifRevision }
            .WithExamples("gache del app/color", "gache del --prefix tmp/ --dry-run")
            .Runs(terminal, async (parse, client) =>
            {
                (string[] names, string? begin) = (parse.GetValue(keys) ?? [], parse.GetValue(prefix));
                if ((names.Length == 0) == (begin is null)) return terminal.Refuse(ToolExitCode.Usage, "give either keys or --prefix");
                if (begin is "") return terminal.Refuse(ToolExitCode.Usage, "--prefix is empty, which would delete all keys");
                if (parse.GetValue(dryRun) && begin is null) return terminal.Refuse(ToolExitCode.Usage, "--dry-run needs --prefix");
                if (parse.GetValue(ifRevision) is not null && names.Length != 1)
                    return terminal.Refuse(ToolExitCode.Usage, "--if-revision needs exactly one key");
                if (begin is not null)
                    return await DeletePrefixAsync(terminal, client, begin, parse.GetValue(dryRun)).ConfigureAwait(false);
                foreach (string name in names)
                {
                    try
                    {
                        GacheResult result = name.Contains('*', StringComparison.Ordinal) && parse.GetValue(ifRevision) is null
                            ? await DeleteWithStarAsync(terminal, client, name).ConfigureAwait(false)
                            : await client.DeleteAsync(name, ConditionOf(parse, ifRevision)).ConfigureAwait(false);
                        if (Report(terminal, name, result) is not ToolExitCode.Done and int code) return code;
                    }
                    catch (GacheException failure) when (name != names[0])
                    {
                        return ValueCommand.Refuse(terminal, failure, $"deleted the keys before '{name}', but failed at that key: ");
                    }
                }

                return ToolExitCode.Done;
            });
    }

    /// <summary>A document that went through gache get and an editor must stay one. Its application could not read a string.</summary>
    private static async Task<bool> ReplacesDocumentAsync(GacheClient client, string name, GacheBytes value)
    {
        if (value.Span.TrimStart("\uFEFF \t\r\n"u8) is not [(byte)'{' or (byte)'[', ..]) return false;
        try
        {
            return await client.GetAsync(name).ConfigureAwait(false) is { IsDocument: true };
        }
        catch (GacheException failure) when (failure.Status is 401 or 403 or 409)
        {
            return false; // the user may only write, or the key holds a collection
        }
    }

    /// <summary>Deletes a key whose name looks like a pattern. Only a condition tells whether there was such a key.</summary>
    private static async Task<GacheResult> DeleteWithStarAsync(Terminal terminal, GacheClient client, string name)
    {
        GacheResult result = await client.DeleteAsync(name, GacheCondition.IfExists).ConfigureAwait(false);
        if (!result.Succeeded) ValueCommand.NoteStar(terminal, name, "no key has this name", "--prefix ");
        return result.Succeeded ? result : new GacheResult();
    }

    private static async Task<int> DeletePrefixAsync(Terminal terminal, GacheClient client, string prefix, bool isDryRun)
    {
        long count = await client.DeletePrefixAsync(prefix, isDryRun).ConfigureAwait(false);
        string keys = string.Create(CultureInfo.InvariantCulture, $"{count} {(count == 1 ? "key" : "keys")}");
        if (terminal.IsJson) EntryText.WriteJson(terminal, json => json.WriteNumber(isDryRun ? "wouldDelete" : "deleted", count));
        else EntryText.WriteLine(terminal, isDryRun ? $"would delete {keys}" : $"deleted {keys}");
        if (count == 0) ValueCommand.NoteStar(terminal, prefix, "no key has this prefix");
        return ToolExitCode.Done;
    }

    private static int Report(Terminal terminal, string key, GacheResult result)
    {
        if (result.Error is { } failure) return ValueCommand.Refuse(terminal, failure);
        if (!terminal.IsJson) return ToolExitCode.Done;
        EntryText.WriteJson(terminal, json =>
        {
            json.WriteString("key", key);
            json.WriteNumber("revision", result.Revision);
        });
        return ToolExitCode.Done;
    }

    /// <summary>Reads stdin, but stops one byte after the largest value.</summary>
    private static async Task<GacheBytes> ReadInputAsync(Terminal terminal)
    {
        byte[] bytes = GC.AllocateUninitializedArray<byte>(StoreLimits.MaxValueBytes + 1);
        int length = await terminal.InputBytes.ReadAtLeastAsync(bytes, bytes.Length, throwOnEndOfStream: false).ConfigureAwait(false);
        return new GacheBytes(bytes.AsMemory(0, length));
    }

    private static GacheCondition ConditionOf(ParseResult parse, Option<ulong?> ifRevision) =>
        parse.GetValue(ifRevision) is { } revision ? GacheCondition.IfRevision(revision) : default;

    private static Option<ulong?> RevisionOption() => new("--if-revision")
    {
        HelpName = "N",
        Description = "Changes the key only if it has this revision. gache get --json shows the revision",
        CustomParser = result =>
        {
            string text = result.Tokens[0].Value;
            if (ulong.TryParse(TypedText.Clean(text), NumberStyles.None, CultureInfo.InvariantCulture, out ulong number)) return number;
            result.AddError($"--if-revision '{text}' is not valid: give a whole number");
            return null;
        },
    };
}
