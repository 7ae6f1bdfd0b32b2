using System.Globalization;
using Gache.Client;

namespace Gache.Examples;

/// <summary>
/// <c>queue add NAME JOB</c> and <c>queue work NAME</c>: each job is done at least once, and none is lost. <c>shell/work-queue.sh</c>
/// lists the keys.
/// </summary>
internal sealed class QueueExample(IGacheClient gache, string name, CancellationToken stop)
{
    private static readonly TimeSpan DeadProducer = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan KeepDone = TimeSpan.FromHours(1);

    private readonly Dictionary<long, long> missing = []; // number -> when it was first missed

    /// <summary>Puts a job into the queue.</summary>
    public async Task<int> AddAsync(string job)
    {
        while (true)
        {
            long number = (await gache.AddAsync(Key("tail"), cancel: stop)).Sum;
            GacheResult put = await gache.SetAsync(Key($"job-{number}"), job, condition: GacheCondition.IfMissing, cancel: stop);
            if (!put.Succeeded) continue; // a worker thought that this producer was dead and filled its place: take the next number

            // After a long pause the workers may have passed this place. No worker would do a job behind the head, so add it again.
            if (await NumberAsync("head") < number) return 0;
            if (await gache.GetAsync(Key($"job-{number}"), stop) is not { Value.Length: > 0 }) return 0;
        }
    }

    /// <summary>Prints jobs one after the other, until the queue has been empty for this long.</summary>
    public async Task<int> WorkAsync(TimeSpan idle)
    {
        for (long since = Environment.TickCount64; Environment.TickCount64 - since < idle.TotalMilliseconds;)
        {
            (long head, long tail) = (await NumberAsync("head"), await NumberAsync("tail"));
            for (long number = head + 1; number <= tail; number++)
            {
                GacheEntry? job = await gache.GetAsync(Key($"job-{number}"), stop);
                if (job is null) await FillAsync(number);
                else if (job.Value.Length > 0 && await DoAsync(number, job)) since = Environment.TickCount64;
                else if (job.Value.Length == 0 && number == head + 1 && await MoveHeadAsync(number)) head = number;
            }

            await Task.Delay(200, stop); // there is no job: look again
        }

        return 0;
    }

    /// <summary>Does a job if no other worker does it. Returns false if another one does.</summary>
    private async Task<bool> DoAsync(long number, GacheEntry job)
    {
        // The claim expires, so that another worker can take over the job of a dead one.
        GacheResult claim = await gache.SetAsync(
            Key($"claim-{number}"), Environment.MachineName, Settings.Claim, GacheCondition.IfMissing, stop);
        if (!claim.Succeeded) return false;
        Console.WriteLine(job.Value); // the work
        await gache.SetAsync(job.Key, "", KeepDone, GacheCondition.IfRevision(job.Revision), stop);
        await gache.DeleteAsync(Key($"claim-{number}"), GacheCondition.IfRevision(claim.Revision), stop);
        return true;
    }

    /// <summary>The producer has the number but has not written the job yet, or it died. After ten seconds the place is filled.</summary>
    private async Task FillAsync(long number)
    {
        missing.TryAdd(number, Environment.TickCount64);
        if (Environment.TickCount64 - missing[number] < DeadProducer.TotalMilliseconds) return;
        await gache.SetAsync(Key($"job-{number}"), "", KeepDone, GacheCondition.IfMissing, stop);
    }

    /// <summary>Moves the head only from the previous number, so that a worker with old data cannot move it back or too far.</summary>
    private async Task<bool> MoveHeadAsync(long number) => (await gache.AddAsync(Key("head"), max: number, cancel: stop)).Sum == number;

    private async Task<long> NumberAsync(string counter) =>
        await gache.GetAsync(Key(counter), stop) is { } entry ? long.Parse(entry.Value.Span, CultureInfo.InvariantCulture) : 0;

    /// <summary>All keys of a queue have its name as tag, so they are in one slot.</summary>
    private string Key(string rest) => $"{{{name}}}{rest}";
}
