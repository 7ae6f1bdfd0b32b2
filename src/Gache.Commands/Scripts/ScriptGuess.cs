using Gache.Lua;
using Gache.Store;
using Gache.Store.Effects;
using Gache.Store.Paging;

namespace Gache.Commands.Scripts;

/// <summary>Finds the keys that the loop of a script computes, so that they can be read from disk together (P21).</summary>
/// <remarks>
/// A guess begins with the refusal of the script's call. The script then goes on, but none of its commands runs. Each gets the reply
/// that the same command last had in that line, so the loop usually takes its usual way. A wrong guess only costs needless reads.
/// </remarks>
/// <param name="keys">The keys of the script.</param>
/// <param name="lua">Runs the script.</param>
internal sealed class ScriptGuess(AppliedKeys keys, LuaRun lua)
{
    private const int MaxKeptReplyBytes = 64 * 1024;

    private readonly Dictionary<(string Command, int Line), LuaValue> lastReplies = [];
    private GuessedKeys? guessed;
    private long maxWork;

    /// <summary>True once the guess has begun.</summary>
    public bool IsOn => guessed is not null;

    /// <summary>True if the script must end.</summary>
    public bool IsOver => guessed is not null && (guessed.IsComplete || lua.Budget.WorkSpent > maxWork);

    /// <summary>Remembers the true reply of a command.</summary>
    public void NoteReply(CommandRow row, LuaValue reply, int bytes) =>
        lastReplies[(row.Name, lua.Line)] = bytes <= MaxKeptReplyBytes ? reply : false;

    /// <summary>Returns true if the next command must not run. The guess of a long script begins here.</summary>
    public bool Takes(CommandRow row) => IsOn || (keys.IsGuessDue && TryBegin(row, cold: null));

    /// <summary>Begins the guess, if the script is in a loop.</summary>
    public bool TryBegin(CommandRow row, ColdDataException? cold)
    {
        if (!lastReplies.ContainsKey((row.Name, lua.Line))) return false;
        (guessed, maxWork) = (keys.BeginGuess(cold), lua.Budget.WorkSpent + AppliedKeys.BriefWork);
        return IsOn;
    }

    /// <summary>Notes the keys of a command, and returns its guessed reply.</summary>
    /// <remarks>The time of a read could tell whether a key exists, so the caller must have the right to it (P13).</remarks>
    public LuaValue Answer(CommandRow row, in RespArgs args, CommandContext context)
    {
        foreach (int i in row.Keys.In(args))
        {
            if (context.Allows(row.AccessToKey(args, i), args.Span(i)))
                guessed!.Add(Databases.KeyOf(context.Keys.Database, args[i]).Span);
        }

        return lastReplies.GetValueOrDefault((row.Name, lua.Line), false);
    }
}
