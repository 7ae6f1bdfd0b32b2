using Gache.Replication;
using Microsoft.Extensions.Logging;

namespace Gache.Node.Alarms;

/// <summary>Writes one log line when an alarm begins, and one when it has ended. See DESIGN.md. Any thread may call it.</summary>
/// <param name="logger">Gets the lines.</param>
/// <param name="time">Measures how long an alarm has been gone.</param>
internal sealed partial class AlarmLog(ILogger logger, TimeProvider time)
{
    /// <summary>An alarm has ended when it has been gone for this time. The time doubles whenever the alarm comes back.</summary>
    private static readonly TimeSpan ShortestCalm = TimeSpan.FromSeconds(5);

    private static readonly TimeSpan LongestCalm = TimeSpan.FromMinutes(5);

    /// <summary>An alarm that has been gone for this time is forgotten (P10).</summary>
    private static readonly TimeSpan ForgetAfter = TimeSpan.FromMinutes(10);

    private readonly Lock gate = new();
    private readonly Dictionary<(AlarmCode Code, string Subject, int Number), Episode> known = [];

    /// <summary>Compares the alarms that are raised now with the earlier ones, and logs the differences.</summary>
    public void Update(IReadOnlyList<Alarm> raised)
    {
        lock (gate)
        {
            long now = time.GetTimestamp();
            foreach (IGrouping<(AlarmCode, string), Alarm> alike in raised.GroupBy(static alarm => (alarm.Code, alarm.Subject)))
            {
                foreach ((int number, Alarm alarm) in alike.Index())
                    if (!HasOwnLines(alarm.Code)) Note(alarm, number, now);
            }

            foreach (((AlarmCode code, string subject, int number), Episode episode) in known)
            {
                if (episode.IsOpen && raised.Any(alarm => alarm.Code == code.Worse())) episode.LastSeen = now;
                TimeSpan gone = time.GetElapsedTime(episode.LastSeen, now);
                if (episode.IsOpen && gone >= episode.Calm) End(episode);
                if (gone >= ForgetAfter) known.Remove((code, subject, number));
            }
        }
    }

    /// <summary>Returns true for the usual states of a start and a stop. The node's life logs their progress.</summary>
    private static bool HasOwnLines(AlarmCode code) => code is AlarmCode.NoShard or AlarmCode.Stopping or AlarmCode.Ended;

    private static LogLevel LevelOf(AlarmCode code) => code switch
    {
        AlarmCode.LogConflict or AlarmCode.FileDeleted => LogLevel.Critical,
        AlarmCode.DataLost or AlarmCode.MemberDataLost or AlarmCode.AddressClaimed or AlarmCode.ShardSuperseded => LogLevel.Error,
        AlarmCode.StoreBlocked or AlarmCode.FileDamaged or AlarmCode.FileRepaired or AlarmCode.ChecksumsDiffer => LogLevel.Error,
        _ => LogLevel.Warning,
    };

    private void Note(Alarm alarm, int number, long now)
    {
        (AlarmCode, string, int) key = (alarm.Code, alarm.Subject, number);
        Episode? earlier = known.GetValueOrDefault(key);
        if (earlier is { IsOpen: true })
        {
            earlier.LastSeen = now;
            return;
        }

        TimeSpan calm = earlier is null ? ShortestCalm : earlier.Calm * 2;
        var episode = new Episode(alarm.Code.Name(), alarm.Text, now, calm < LongestCalm ? calm : LongestCalm);
        known[key] = episode;
        LogLevel level = LevelOf(alarm.Code);
        AlarmBegins(logger, level, episode.Code, episode.Text);
    }

    private void End(Episode episode)
    {
        episode.IsOpen = false;
        long seconds = (long)Math.Ceiling(time.GetElapsedTime(episode.Began, episode.LastSeen).TotalSeconds);
        AlarmEnded(logger, episode.Code, seconds, episode.Text);
    }

    [LoggerMessage(EventId = 590, Message = "alarm {Code} begins: {Text}")]
    private static partial void AlarmBegins(ILogger log, LogLevel level, string code, string text);

    [LoggerMessage(EventId = 591, Level = LogLevel.Information, Message = "alarm {Code} has ended after {Seconds} s. It was: {Text}")]
    private static partial void AlarmEnded(ILogger log, string code, long seconds, string text);

    /// <summary>One alarm from its first line on.</summary>
    private sealed record Episode(string Code, string Text, long Began, TimeSpan Calm)
    {
        public long LastSeen { get; set; } = Began;

        /// <summary>True until the line about its end is written.</summary>
        public bool IsOpen { get; set; } = true;
    }
}
