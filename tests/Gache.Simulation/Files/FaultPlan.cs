using Gache.Log.Files;

namespace Gache.Simulation.Files;

/// <summary>The planned failures of a simulated disk. It is empty at first. Its counts continue over restarts.</summary>
public sealed class FaultPlan
{
    private readonly List<PlannedError> planned = [];
    private readonly Dictionary<FileOperation, (double Probability, int ErrorNumber)> random = [];
    private (ScratchFault Fault, long Left) scratch;

    /// <summary>
    /// The number of the operation at which the machine stops, or 0 for never. Counts all operations that change something, from 1.
    /// </summary>
    public long CrashAtOperation { get; set; }

    /// <summary>The probability that a read returns one wrong bit, from 0 to 1.</summary>
    public double FlippedBitProbability { get; set; }

    /// <summary>The files of which every read fails, as with a bad sector.</summary>
    public HashSet<string> UnreadablePaths { get; } = [];

    /// <summary>The probability that the page cache has the bytes of a read that must not wait, from 0 to 1.</summary>
    public double CachedProbability { get; set; }

    /// <summary>Makes the nth read or write of a scratch file from now on go wrong. 1 means the next one.</summary>
    public void SpoilNthOfScratch(ScratchFault fault, long nth) => scratch = (fault, nth);

    /// <summary>Makes the nth such operation from now on fail with this error number. 1 means the next one.</summary>
    public void FailNth(FileOperation operation, long nth, int errorNumber) =>
        planned.Add(new PlannedError(operation, errorNumber) { Left = nth });

    /// <summary>Makes every such operation fail with this probability (0 to 1) and this error number.</summary>
    public void FailRandomly(FileOperation operation, double probability, int errorNumber) =>
        random[operation] = (probability, errorNumber);

    /// <summary>Removes all planned failures.</summary>
    public void Clear()
    {
        planned.Clear();
        random.Clear();
        scratch = default;
        UnreadablePaths.Clear();
        CrashAtOperation = 0;
        FlippedBitProbability = 0;
    }

    /// <summary>Returns the error number with which this operation must fail, or 0.</summary>
    internal int Next(FileOperation operation, Random dice)
    {
        int error = 0;
        for (int i = planned.Count - 1; i >= 0; i--)
        {
            if (planned[i].Operation != operation || --planned[i].Left > 0) continue;
            error = planned[i].ErrorNumber;
            planned.RemoveAt(i);
        }

        if (error == 0
            && random.TryGetValue(operation, out (double Probability, int ErrorNumber) chance)
            && dice.NextDouble() < chance.Probability)
            error = chance.ErrorNumber;
        return error;
    }

    /// <summary>Returns the fault that this read or write of a file must have, or null.</summary>
    internal ScratchFault? NextOfScratch(string path, bool isWrite)
    {
        bool counts = scratch.Left > 0 && isWrite == (scratch.Fault is ScratchFault.WriteError or ScratchFault.LostWrite)
            && path.EndsWith("/scratch", StringComparison.Ordinal);
        return counts && --scratch.Left == 0 ? scratch.Fault : null;
    }

    private sealed class PlannedError(FileOperation operation, int errorNumber)
    {
        public FileOperation Operation => operation;

        public int ErrorNumber => errorNumber;

        public long Left { get; set; }
    }
}

/// <summary>The ways in which a scratch file fails.</summary>
public enum ScratchFault
{
    /// <summary>A read fails with EIO.</summary>
    ReadError,

    /// <summary>A read returns one wrong bit.</summary>
    WrongBit,

    /// <summary>A write fails with EIO.</summary>
    WriteError,

    /// <summary>A write succeeds, but the old bytes stay.</summary>
    LostWrite,
}
