using System.IO.Hashing;
using Gache.Store.Memory;

namespace Gache.Store.Overflow;

/// <summary>The gaps that cold values have left in a buffer. The store's owner notes them, and any thread may then fill them.</summary>
/// <remarks>It holds the files of its gaps, so call <see cref="Fill"/> or <see cref="Dispose"/>. After both it is empty again.</remarks>
public sealed class ColdReads : IDisposable
{
    private readonly List<Gap> gaps = [];
    private XxHash128? hash; // of the value's parts so far

    /// <summary>Creates an object without gaps.</summary>
    public ColdReads()
    {
    }

    /// <summary>Creates one for a buffer that may continue the last value of an earlier one. They must be filled in order.</summary>
    internal ColdReads(XxHash128 hash) => this.hash = hash;

    /// <summary>True if there is no gap.</summary>
    public bool IsEmpty => gaps.Count == 0;

    /// <summary>Reads the values into their gaps, and checks them. It waits for the disk.</summary>
    /// <exception cref="ColdValueException">A value cannot be read. Do not use the buffer.</exception>
    public void Fill(Span<byte> buffer)
    {
        try
        {
            foreach (Gap gap in gaps) gap.Value.Read(gap.Skipped, buffer.Slice(gap.Position, gap.Length), hash ??= new());
        }
        finally
        {
            Dispose();
        }
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        foreach (Gap gap in gaps) gap.Value.Place.File.Release();
        gaps.Clear();
    }

    /// <summary>Notes that a part of a value belongs at a position. The parts of one value must come in order.</summary>
    internal void Add(LargeBytes stub, int skipped, int position, int length)
    {
        ColdValue value = stub.Owner.Describe(stub);
        value.Place.File.AddReference();
        gaps.Add(new Gap(value, skipped, position, length));
    }

    /// <summary>Takes over the gaps of a buffer that was copied to a position of this one's.</summary>
    internal void TakeFrom(ColdReads other, int position)
    {
        foreach (Gap gap in other.gaps) gaps.Add(gap with { Position = position + gap.Position });
        other.gaps.Clear();
    }

    private readonly record struct Gap(ColdValue Value, int Skipped, int Position, int Length);
}

/// <summary>All that any thread needs to read a value from its file.</summary>
internal readonly record struct ColdValue(ColdValues Owner, ValuePlace Place, int Length, UInt128 Checksum, int Tree, byte[] Key)
{
    /// <summary>Reads the next part. The checksum is compared after the last one.</summary>
    /// <exception cref="ColdValueException">The read failed, or the value is damaged. The owner has been told.</exception>
    public void Read(int skipped, Span<byte> part, XxHash128 hash)
    {
        if (skipped == 0) hash.Reset();
        try
        {
            if (!Place.File.TryRead(Place.Offset + skipped, part)) throw Fail("the file is too short");
        }
        catch (IOException failure) when (failure is not ColdValueException)
        {
            throw Fail(failure.Message.TrimEnd('.'));
        }

        hash.Append(part);
        if (skipped + part.Length == Length && hash.GetCurrentHashAsUInt128() != Checksum) throw Fail("it does not match its checksum");
    }

    private ColdValueException Fail(string why) => Owner.Failure = new ColdValueException(Place.File.Path, why, Tree, Key);
}

/// <summary>A value that has left memory cannot be read from its file.</summary>
public sealed class ColdValueException : IOException
{
    internal ColdValueException(string path, string why, int tree, byte[] key)
        : base($"a value that is only on disk cannot be read from {path}: {why}") => (Tree, Key) = (tree, key);

    internal int Tree { get; }

    internal byte[] Key { get; }

    /// <summary>Returns true if another failure is about the same record.</summary>
    public bool IsOfSameValue(ColdValueException? other) => Tree == other?.Tree && Key.AsSpan().SequenceEqual(other.Key);
}
