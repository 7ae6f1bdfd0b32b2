using System.Globalization;
using System.Security.Cryptography;

namespace Gache.Client.Transport;

/// <summary>Numbers the writes of each slot, so that each Idempotency-Key releases the answers of ended writes. See DESIGN.md.</summary>
/// <param name="slots">Finds the slot of a key.</param>
/// <param name="release">Makes one more write on each of these keys, which changes nothing. It must not throw.</param>
internal sealed class WriteSessions(SlotRule slots, Func<WriteSessions, GacheBytes[], Task> release)
{
    private const int SessionDigits = 20;
    private const int LeastLeftOfSlot = 4; // a write that releases fewer answers is not worth its cost
    private const int MostLeft = 16_384;
    private const int BytesOfAnswer = 256; // a longer answer counts as several

    private readonly Lock gate = new();
    private readonly Dictionary<int, Session> sessions = [];
    private readonly Dictionary<int, (GacheBytes Key, long Answers)> idle = []; // slots whose last writes have left many answers
    private long leftAnswers;

    /// <summary>Begins a write. Dispose the result when no further try will be made.</summary>
    /// <param name="key">The key whose slot keeps the answer. It must not change until the write has ended.</param>
    public NumberedWrite Begin(GacheBytes key)
    {
        int slot = slots.SlotOf(key);
        Session? session;
        uint number, floor;
        lock (gate)
        {
            if (idle.Remove(slot, out (GacheBytes Key, long Answers) left)) leftAnswers -= left.Answers;
            if (!sessions.TryGetValue(slot, out session) || session.Last == uint.MaxValue) sessions[slot] = session = new Session();
            session.Running.Add(number = ++session.Last);
            session.Floor = floor = session.Running[0];
        }

        string text = string.Create(CultureInfo.InvariantCulture, $"gache:{session.Id}:{number}:{floor}");
        return new NumberedWrite(text, write => End(slot, key, session, number, write));
    }

    private void End(int slot, GacheBytes key, Session session, uint number, NumberedWrite write)
    {
        GacheBytes[] keys;
        lock (gate)
        {
            session.Running.RemoveAt(session.Running.BinarySearch(number));
            if (sessions.GetValueOrDefault(slot) != session) return;

            // A try may still be on its way. Its answer must stay, so the session ends here.
            if (!write.IsSettled) sessions.Remove(slot);
            long answers = session.Last - session.Floor + 1L + (write.AnswerBytes / BytesOfAnswer);
            if (!write.IsSettled || session.Running.Count > 0 || answers < LeastLeftOfSlot) return;

            session.Running.Capacity = 0;
            idle[slot] = (key.Memory.ToArray(), answers);
            if ((leftAnswers += answers) < MostLeft) return;
            keys = [.. idle.Values.Select(static left => left.Key)];
            idle.Clear();
            leftAnswers = 0;
        }

        _ = release(this, keys);
    }

    private sealed class Session
    {
        public string Id { get; } = RandomNumberGenerator.GetHexString(SessionDigits, lowercase: true);

        /// <summary>The numbers of the writes that have not ended, in ascending order.</summary>
        public List<uint> Running { get; } = [];

        public uint Last { get; set; }

        /// <summary>The floor that the last write has.</summary>
        public uint Floor { get; set; }
    }
}

/// <summary>A write whose answer the nodes must keep until it is disposed.</summary>
internal sealed class NumberedWrite(string idempotencyKey, Action<NumberedWrite> end) : IDisposable
{
    private Action<NumberedWrite>? end = end;

    public string IdempotencyKey => idempotencyKey;

    /// <summary>True if each try has ended with a known outcome, so none can arrive later. Only then is the answer released.</summary>
    public bool IsSettled { get; set; }

    /// <summary>The size of the answer. That of a transaction has the values that it has read.</summary>
    public int AnswerBytes { get; set; }

    public void Dispose() => Interlocked.Exchange(ref end, null)?.Invoke(this);
}
