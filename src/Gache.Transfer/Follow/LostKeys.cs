using System.Collections.Immutable;
using System.Globalization;
using System.IO.Hashing;
using System.Text;
using Gache.Store;
using Gache.Transfer.Model;

namespace Gache.Transfer.Follow;

/// <summary>Names a key of the source in a bounded number of bytes.</summary>
/// <param name="Database">Its database.</param>
/// <param name="Slot">Its slot in the source.</param>
/// <param name="Start">Its name in base64; only the beginning of a name that is too long for gache.</param>
/// <param name="Digest">A digest of a name that is too long; else empty.</param>
internal readonly record struct LostKey(int Database, int Slot, string Start, string Digest)
{
    private const int KeptBytesOfLongName = 96;

    /// <summary>The name; null if it is too long.</summary>
    public byte[]? Name => Digest.Length == 0 ? Convert.FromBase64String(Start) : null;

    /// <summary>Returns the value for a key.</summary>
    public static LostKey Of(int database, byte[] name) => name.Length <= StoreLimits.MaxKeyBytes
        ? new(database, Store.Slots.Slot.Of(name), Convert.ToBase64String(name), "")
        : new(database, Store.Slots.Slot.Of(name), Convert.ToBase64String(name, 0, KeptBytesOfLongName),
            Convert.ToHexString(XxHash128.Hash(name)));

    /// <summary>Returns the key as messages show it.</summary>
    public string Describe() =>
        $"key {TransferReport.Quote(Convert.FromBase64String(Start))}{(Digest.Length == 0 ? "" : "…")} in database {Database}";
}

/// <summary>The keys that the source may have, and whose changes gache could not follow. DESIGN.md has the rules.</summary>
internal sealed class LostKeys
{
    /// <summary>The first character of a key's line in a note.</summary>
    public const char LineMark = '?';

    /// <summary>Each batch carries the lines, and a note has at most 256 KiB.</summary>
    private const int MaxEncodedBytes = 192 * 1024;

    private ImmutableDictionary<LostKey, string> reasons = ImmutableDictionary<LostKey, string>.Empty;
    private (object? Of, string? Text) encoded;

    /// <summary>The keys.</summary>
    public IEnumerable<LostKey> All => reasons.Keys;

    /// <summary>The keys that were lost since this object was made, with their reasons.</summary>
    public List<(LostKey Key, string Reason)> Added { get; } = [];

    /// <summary>Returns a copy that can change by itself.</summary>
    public LostKeys Copy() => new() { reasons = reasons, encoded = encoded };

    /// <summary>Returns why a key is lost, or null. The reason of an earlier process is empty.</summary>
    public string? ReasonOf(int database, byte[] name) => reasons.IsEmpty ? null : reasons.GetValueOrDefault(LostKey.Of(database, name));

    /// <summary>Forgets keys that the source no longer has.</summary>
    public void Forget(Func<LostKey, bool> isGone) => reasons = reasons.RemoveRange(All.Where(isGone));

    /// <summary>Notes what the next command does to the lost keys, and adds the commands that gache must run for it to a list.</summary>
    public void Filter(SourceCommand command, TargetLimits limits, List<SourceCommand> passed)
    {
        if (command.IsRemoval)
        {
            if (!command.IsCopy) NoteRemoval(command);
            if (limits.FaultOfName(command.Database, command.Arguments[1]) is null) passed.Add(command);
        }
        else if (reasons.IsEmpty || command.IsCopy || command.MayBeExpiry || !UsesLostKey(command))
        {
            passed.Add(command); // a field must also expire in a copy that --finish has made
        }
        else if (command.ReplacesKey)
        {
            Filter(SourceCommand.Removal(command.Database, command.Arguments[1]), limits, passed);
            passed.Add(command.WithoutConditions());
        }
        else
        {
            foreach (SourceCommand removal in command.GiveUp($"{command.Name} computed this key from another skipped key"))
                if (removal.LossReason is null || ReasonOf(removal.Database, removal.Arguments[1]) is null)
                    Filter(removal, limits, passed);
        }
    }

    /// <summary>Returns a line feed and a line for each key; null if they are too many for a note.</summary>
    public string? Encode()
    {
        if (ReferenceEquals(encoded.Of, reasons)) return encoded.Text;
        var text = new StringBuilder();
        foreach (LostKey key in All.TakeWhile(_ => text.Length <= MaxEncodedBytes))
            text.Append(CultureInfo.InvariantCulture, $"\n{LineMark} {key.Database} {key.Slot} {key.Start} {key.Digest}");

        encoded = (reasons, text.Length <= MaxEncodedBytes ? text.ToString() : null);
        return encoded.Text;
    }

    /// <summary>Adds the key in a line of <see cref="Encode"/>. Returns false for any other line.</summary>
    public bool TryAddLine(string line)
    {
        if (line.Split(' ') is not [[LineMark], var first, var second, var start, var digest]
            || !int.TryParse(first, CultureInfo.InvariantCulture, out int database)
            || !int.TryParse(second, CultureInfo.InvariantCulture, out int slot))
        {
            return false;
        }

        reasons = reasons.SetItem(new LostKey(database, slot, start, digest), "");
        return true;
    }

    private bool UsesLostKey(SourceCommand command) =>
        command.HasPatterns || command.FindKeys().Exists(key => ReasonOf(key.Database, key.Name) is not null);

    private void NoteRemoval(SourceCommand removal)
    {
        if (reasons.IsEmpty && removal.LossReason is null) return;
        var key = LostKey.Of(removal.Database, removal.Arguments[1]);
        if (removal.LossReason is not null && !reasons.ContainsKey(key)) Added.Add((key, removal.LossReason));
        reasons = removal.LossReason is { } reason ? reasons.SetItem(key, reason) : reasons.Remove(key);
    }
}
