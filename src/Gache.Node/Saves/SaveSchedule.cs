using System.Globalization;
using Gache.Store.Backups;

namespace Gache.Node.Saves;

/// <summary>Says what the node does during and after a save.</summary>
internal enum SaveKind
{
    /// <summary>It goes on.</summary>
    WhileServing,

    /// <summary>It has no clients any more.</summary>
    AfterClients,

    /// <summary>It still has clients. If the save succeeds, it must never answer them again.</summary>
    BeforeExit,
}

/// <summary>One wish to write Redis's files.</summary>
/// <param name="Kind">What the node does meanwhile.</param>
/// <param name="WritesDump">False if only the append-only files are wanted.</param>
/// <param name="OnBegun">Is called at least once when the moment of the dump has been taken.</param>
internal sealed record SaveRequest(SaveKind Kind, bool WritesDump = true, Action? OnBegun = null);

/// <summary>Decides when a node in place of redis-server writes its dump. One save runs at a time. Any thread may use it.</summary>
/// <param name="dumpPath">The dump.</param>
/// <param name="save">Writes the files, and returns the revision that they have.</param>
/// <param name="clock">The clock of the save points.</param>
/// <param name="warn">Gets the reason of each failure.</param>
internal sealed class SaveSchedule(
    string dumpPath, Func<SaveRequest, CancellationToken, Task<ulong>> save, TimeProvider clock, Action<string> warn)
{
    /// <summary>Says how save points are written.</summary>
    public const string PointsForm = "expected pairs of SECONDS CHANGES, or an empty value for no save points";

    private static readonly TimeSpan RetryPause = TimeSpan.FromSeconds(5);

    private readonly Lock gate = new();
    private Task<string?> latest = Task.FromResult<string?>(null);
    private Action? cancelRunning;
    private int lastSaves; // that wait, run or have succeeded
    private long savedRevision = long.MaxValue;
    private long savedAt = clock.GetTimestamp();
    private long triedAt;

    /// <summary>The absolute path of the dump.</summary>
    public string DumpPath => dumpPath;

    /// <summary>Pairs of seconds and changes. A save begins when both numbers of a pair are reached.</summary>
    public long[] Points { get; set; } = [];

    /// <summary>The end of the last save that succeeded, or else the start, in seconds since 1970.</summary>
    public long LastSaveSeconds { get; private set; } = clock.GetUtcNow().ToUnixTimeSeconds();

    /// <summary>True if the last save has failed.</summary>
    public bool HasFailed { get; private set; }

    /// <summary>True while a save runs or waits.</summary>
    public bool IsSaving => !Volatile.Read(ref latest).IsCompleted;

    /// <summary>Reads save points. Returns null if they are malformed.</summary>
    public static long[]? ParsePoints(string text)
    {
        long[] numbers = [.. text.Split((char[]?)null, StringSplitOptions.RemoveEmptyEntries)
            .Select(static part => long.TryParse(part, NumberStyles.None, CultureInfo.InvariantCulture, out long number) ? number : -1)];
        return numbers.Length % 2 == 0 && !numbers.Contains(-1) ? numbers : null;
    }

    /// <summary>Returns true for an exception that ends a save, but not the node. Its log has all data.</summary>
    public static bool IsFailure(Exception failure) => failure
        is IOException or UnauthorizedAccessException or OperationCanceledException or OutOfMemoryException or BackupDamagedException
        or ArgumentOutOfRangeException; // the runtime's name for a file beyond ulimit -f

    /// <summary>Begins to count changes. Writes of an earlier run that the dump lacks count as one.</summary>
    public void Begin(ulong revision, bool hasUnsavedWrites) => savedRevision = (long)revision - (hasUnsavedWrites ? 1 : 0);

    /// <summary>Returns the number of changes that the dump lacks.</summary>
    public long ChangesAt(ulong revision) => Math.Max(0, (long)revision - savedRevision);

    /// <summary>Begins a save if a save point is reached.</summary>
    public void Poll(ulong revision)
    {
        if (IsSaving || (HasFailed && clock.GetElapsedTime(triedAt) < RetryPause)) return;
        double seconds = clock.GetElapsedTime(savedAt).TotalSeconds;
        if (Points.Chunk(2).Any(point => seconds >= point[0] && ChangesAt(revision) >= point[1])) _ = SaveAsync(new(SaveKind.WhileServing));
    }

    /// <summary>Saves after all earlier saves; a last one ends them early. Returns the reason of a failure, or null.</summary>
    public Task<string?> SaveAsync(SaveRequest request)
    {
        lock (gate)
        {
            if (request.Kind != SaveKind.WhileServing)
            {
                lastSaves++;
                cancelRunning?.Invoke();
            }

            return latest = RunAsync(latest, request);
        }
    }

    private async Task<string?> RunAsync(Task earlier, SaveRequest request)
    {
        await earlier.ConfigureAwait(ConfigureAwaitOptions.ForceYielding | ConfigureAwaitOptions.SuppressThrowing);
        const string Stopping = "the server is stopping";
        bool isLast = request.Kind != SaveKind.WhileServing, isSaved = false;
        using var cancel = new CancellationTokenSource();
        lock (gate)
        {
            if (!isLast && lastSaves > 0) return Stopping;
            cancelRunning = isLast ? null : cancel.Cancel;
        }

        try
        {
            savedRevision = (long)await save(request, cancel.Token).ConfigureAwait(false);
            (isSaved, savedAt, LastSaveSeconds) = (true, clock.GetTimestamp(), clock.GetUtcNow().ToUnixTimeSeconds());
            return null;
        }
        catch (Exception failure) when (IsFailure(failure))
        {
            if (cancel.IsCancellationRequested) return Stopping;
            string why = $"the save has failed, so {dumpPath} may be out of date: {failure.Message.ReplaceLineEndings(" ")}";
            warn(why);
            return why;
        }
        finally
        {
            lock (gate)
            {
                (cancelRunning, HasFailed, triedAt) = (null, !isSaved, clock.GetTimestamp());
                if (isLast && !isSaved) lastSaves--;
            }
        }
    }
}
