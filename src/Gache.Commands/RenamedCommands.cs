using System.Text;

namespace Gache.Commands;

/// <summary>Keeps Redis's <c>rename-command</c>. A command gets its real name when it arrives, so no later code knows another.</summary>
public sealed class RenamedCommands
{
    /// <summary>This byte follows a name that is turned off. So no table finds the name, and the error can still show it.</summary>
    internal const byte OffMark = 0;

    private readonly List<(byte[] Sent, byte[] Real)> names = []; // a later pair wins

    /// <summary>Gives a command another name, or turns it off if that is empty. Call it before any client is served.</summary>
    public void Rename(string name, string newName)
    {
        byte[] old = Encoding.UTF8.GetBytes(name), real = RealNameOf(old) ?? old;
        names.Add((old, [.. old, OffMark]));
        if (newName is not "") names.Add((Encoding.UTF8.GetBytes(newName), real));
    }

    /// <summary>Returns the name to look for in the tables; null if it is the one that was sent.</summary>
    public byte[]? RealNameOf(ReadOnlySpan<byte> sent)
    {
        for (int i = names.Count - 1; i >= 0; i--)
            if (Ascii.EqualsIgnoreCase(sent, names[i].Sent) || sent.SequenceEqual(names[i].Sent)) return names[i].Real;

        return null;
    }

    /// <summary>Returns true if clients cannot send a command under its real name.</summary>
    public bool Hides(string name)
    {
        for (int i = names.Count - 1; i >= 0; i--)
            if (Ascii.EqualsIgnoreCase(names[i].Sent, name)) return !Ascii.EqualsIgnoreCase(names[i].Real, name);

        return false;
    }

    /// <summary>Returns the name under which clients can send a command; null if it has no other than its real one.</summary>
    public byte[]? SentNameOf(ReadOnlySpan<byte> real)
    {
        for (int i = names.Count - 1; i >= 0; i--)
            if (Ascii.EqualsIgnoreCase(real, names[i].Real)) return names[i].Sent;

        return null;
    }

    /// <summary>Returns a command under its real name.</summary>
    public RespArgs Translate(in RespArgs args)
    {
        if (RealNameOf(args.Span(0)) is not { } real) return args;
        if (real[^1] == OffMark) return RespArgs.Of(new ReadOnlyMemory<byte>([.. args.Span(0), OffMark]));
        var all = new ReadOnlyMemory<byte>[args.Count];
        for (int i = 0; i < all.Length; i++) all[i] = i == 0 ? real : args[i];
        return RespArgs.Of(all);
    }
}
