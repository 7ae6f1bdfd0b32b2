using System.Buffers;
using System.Text;
using Gache.Primitives;
using Gache.Store.Commands;
using Gache.Store.Slots;

namespace Gache.Store.Links;

/// <summary>Says what clients lose if two linked slots are in different shards. The numbers are part of the log's format.</summary>
public enum LinkKind : byte
{
    /// <summary>Their command fails.</summary>
    Required = 0,

    /// <summary>Their command works, but is not atomic any more.</summary>
    Atomic = 1,

    /// <summary>Repeats the first new required link of a command. Many in one group show that its key names keep changing.</summary>
    Growth = 2,

    /// <summary>Repeats a required link to a key that its command did not name. A script that makes names may make more.</summary>
    Undeclared = 3,
}

/// <summary>Says that one command has used keys of two slots.</summary>
/// <param name="Kind">The kind.</param>
/// <param name="First">The slot that chose the shard for the command.</param>
/// <param name="Other">Another slot of the command.</param>
/// <param name="Example">The command and its keys, for an operator; null if they are not kept.</param>
public readonly record struct SlotLink(LinkKind Kind, int First, int Other, LinkExample? Example = null)
{
    /// <summary>The number of kinds.</summary>
    internal const int Kinds = 4;

    private const byte HasOwnerFlag = 0x80;

    /// <summary>The owner of the keys. Below <see cref="FeatureGates.OwnedLinks"/> it is always the ordinary users.</summary>
    public Scope Owner { get; init; }

    /// <summary>Encodes a command that adds links to those of a shard.</summary>
    public static byte[] EncodeCommand(IEnumerable<SlotLink> links)
    {
        ArgumentNullException.ThrowIfNull(links);
        var writer = new ByteWriter();
        Command.WriteHead(writer, CommandKind.Links);
        foreach (SlotLink link in links) link.WriteTo(writer);
        return writer.Written.ToArray();
    }

    /// <summary>Reads such a command. Returns null if the bytes are anything else.</summary>
    public static IReadOnlyList<SlotLink>? ParseCommand(ReadOnlySpan<byte> command)
    {
        if (command.Length < Command.HeadBytes || command is not [(byte)CommandKind.Links, Command.Format, ..]) return null;
        var reader = new ByteReader(command[Command.HeadBytes..]);
        List<SlotLink> links = [];
        while (reader.Remaining > 0)
        {
            if (ReadFrom(ref reader) is not { } link) return null;
            links.Add(link);
        }

        return links;
    }

    /// <summary>Reads a link. Returns null if it is invalid.</summary>
    internal static SlotLink? ReadFrom(ref ByteReader reader)
    {
        byte first = reader.ReadByte();
        var link = new SlotLink((LinkKind)(first & ~HasOwnerFlag), reader.ReadUInt16(), reader.ReadUInt16());
        uint application = first >= HasOwnerFlag ? reader.ReadUInt32() : 0;
        if (application > Databases.MaxApplication) return null;
        link = link with { Owner = Scope.Of((int)application) };
        if (reader.ReadBoolean()) link = link with { Example = new(reader.ReadText(), reader.ReadText(), reader.ReadText()) };
        bool isValid = reader.IsValid && (int)link.Kind < Kinds && link.First < Slot.Count && link.Other < Slot.Count;
        return isValid && link.Example is not { IsTooLong: true } ? link : null;
    }

    /// <summary>Writes kind (1 byte), both slots (2 each), whether an example follows (1), and its three texts.</summary>
    /// <remarks>The id of an application (4 bytes) follows the slots, if the kind has its top bit set.</remarks>
    internal void WriteTo(ByteWriter writer)
    {
        writer.WriteByte((byte)((byte)Kind | (Owner.IsApplication ? HasOwnerFlag : 0)));
        writer.WriteUInt16((ushort)First);
        writer.WriteUInt16((ushort)Other);
        if (Owner.IsApplication) writer.WriteUInt32((uint)Owner.Application);
        writer.WriteBoolean(Example is not null);
        if (Example is null) return;
        writer.WriteText(Example.Command);
        writer.WriteText(Example.FirstPrefix);
        writer.WriteText(Example.OtherPrefix);
    }
}

/// <summary>Helps an operator to find the application that has linked two slots.</summary>
/// <param name="Command">The name of the command.</param>
/// <param name="FirstPrefix">The beginning of its first key; empty if it names none.</param>
/// <param name="OtherPrefix">The beginning of its key in the other slot.</param>
public sealed record LinkExample(string Command, string FirstPrefix, string OtherPrefix)
{
    private const int MaxPrefixBytes = 24;
    private const int MaxLength = 256;

    private static readonly SearchValues<byte> PrefixEnds = SearchValues.Create(":/0123456789"u8);

    /// <summary>True if no node makes such long texts (P10).</summary>
    internal bool IsTooLong => Command.Length + FirstPrefix.Length + OtherPrefix.Length > MaxLength;

    /// <summary>Returns the part of a key that its siblings probably share: up to its first colon or slash, or its first digit.</summary>
    /// <remarks>It is empty for the key of an application, because other users read it.</remarks>
    public static string PrefixOf(ReadOnlySpan<byte> key)
    {
        if (Scope.OfKey(key).IsApplication) return "";
        ReadOnlySpan<byte> name = Databases.NameOf(key);
        name = name[..Math.Min(name.Length, MaxPrefixBytes)];
        int end = name.IsEmpty ? 0 : name[1..].IndexOfAny(PrefixEnds) + 1;
        return Encoding.UTF8.GetString(end == 0 ? name : name[..(char.IsAsciiDigit((char)name[end]) ? end : end + 1)]);
    }
}
