using System.Globalization;
using System.Text;

namespace Gache.Outside.Queues;

/// <summary>Follows the file in which the programs of one queue note what happens to each job. DESIGN.md has the format.</summary>
internal sealed class JobJournal(string path) : IDisposable
{
    private readonly FileStream file = new(path, FileMode.OpenOrCreate, FileAccess.Read, FileShare.ReadWrite);
    private readonly byte[] buffer = new byte[64 * 1024];
    private readonly HashSet<int> acknowledged = [];
    private readonly HashSet<int> failed = [];
    private readonly Dictionary<int, long> doneAt = [];
    private readonly HashSet<int> repeated = [];
    private readonly Dictionary<int, long> sentAt = [];
    private string partialLine = "";

    /// <summary>True after the producer has sent its last job.</summary>
    public bool IsFinished { get; private set; }

    public int Acknowledged => acknowledged.Count;

    public IEnumerable<int> AcknowledgedNumbers => acknowledged;

    /// <summary>The jobs whose enqueue ended with an error, or has not ended. They may be done or not.</summary>
    public int Refused => sentAt.Count - acknowledged.Count;

    public int Done => doneAt.Count;

    /// <summary>The jobs that have begun, and wait for their worker's stop.</summary>
    public int Held { get; private set; }

    public int DoneTwice => repeated.Count;

    /// <summary>The jobs that failed once and were done later.</summary>
    public int Retried => failed.Count(doneAt.ContainsKey);

    /// <summary>The numbers of the jobs that were acknowledged and are not done.</summary>
    public IEnumerable<int> Missing => acknowledged.Where(number => !doneAt.ContainsKey(number));

    /// <summary>Reads the lines that were added since the last call.</summary>
    public void Refresh()
    {
        for (int length; (length = file.Read(buffer)) > 0;)
        {
            string[] lines = (partialLine + Encoding.ASCII.GetString(buffer, 0, length)).Split('\n');
            foreach (string line in lines[..^1]) Add(line.Split(' '));
            partialLine = lines[^1];
        }
    }

    /// <summary>Returns the longest time within a period in which no plain job was done. Celery keeps others in its memory.</summary>
    public TimeSpan LongestStandstill(DateTimeOffset from, DateTimeOffset to, params int[] lost)
    {
        (long first, long last) = (from.ToUnixTimeMilliseconds(), to.ToUnixTimeMilliseconds());
        IEnumerable<long> plain = doneAt.Where(job => job.Key % 10 is not (3 or 7) && !lost.Contains(job.Key)).Select(job => job.Value);
        long[] times = [first, .. plain.Where(time => time > first && time < last).Order(), last];
        return TimeSpan.FromMilliseconds(times.Zip(times[1..], (earlier, later) => later - earlier).Max());
    }

    /// <summary>Counts the <see cref="Refused"/> jobs, from the one that was sent last before a time.</summary>
    public int RefusedSince(DateTimeOffset from) =>
        sentAt.Keys.Except(acknowledged).Count(job => sentAt.GetValueOrDefault(job + 1, long.MaxValue) >= from.ToUnixTimeMilliseconds());

    public void Dispose() => file.Dispose();

    private void Add(string[] words)
    {
        (int number, long time) = (int.Parse(words[1], CultureInfo.InvariantCulture), long.Parse(words[2], CultureInfo.InvariantCulture));
        switch (words[0])
        {
            case "sent": sentAt[number] = time; break;
            case "acknowledged": acknowledged.Add(number); break;
            case "held": Held++; break;
            case "failed": failed.Add(number); break;
            case "done" when !doneAt.TryAdd(number, time): repeated.Add(number); break;
            case "finished": IsFinished = true; break;
        }
    }
}
