using Gache.Replication;
using Gache.Replication.Proposals;
using Gache.Simulation.Clock;
using Gache.Simulation.Nodes;

namespace Gache.Simulation.Many;

/// <summary>Repeats one request at different nodes until one of them carries it out or declines it.</summary>
/// <remarks>Use it only for requests that may be repeated unchanged: reads, and commands with an Idempotency-Key.</remarks>
internal sealed class Errand
{
    private static readonly TimeSpan LeastWay = TimeSpan.FromMicroseconds(50);
    private static readonly TimeSpan MostWay = TimeSpan.FromMicroseconds(500);
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(8);
    private static readonly TimeSpan MostWait = TimeSpan.FromMilliseconds(300);
    private const double LostAnswers = 0.1;

    private readonly World world;
    private readonly SeededRandom random;
    private readonly Func<Machine, Task<(Action? Answered, Refusal? Refusal)>> ask;
    private int attempt;
    private bool isDone;

    /// <summary>Starts to send the request.</summary>
    /// <param name="world">The world with the nodes.</param>
    /// <param name="random">The client's random source.</param>
    /// <param name="ask">Asks a machine, inside its process. Returns what to do when the answer has arrived, or why there is none.</param>
    /// <param name="first">The API address to ask first; null for any.</param>
    public Errand(World world, SeededRandom random, Func<Machine, Task<(Action? Answered, Refusal? Refusal)>> ask, string? first = null)
    {
        (this.world, this.random, this.ask) = (world, random, ask);
        Try(first);
    }

    /// <summary>Writes a command that changes nothing if it is applied twice.</summary>
    /// <param name="world">The world with the nodes.</param>
    /// <param name="random">The client's random source.</param>
    /// <param name="key">A key of the command's slot.</param>
    /// <param name="encode">Encodes the command. It is called for each attempt, because a leader writes its time into the bytes.</param>
    /// <param name="then">Called with the answer once it has arrived.</param>
    /// <param name="first">The API address to ask first; null for any.</param>
    public static void Write(
        World world, SeededRandom random, byte[] key, Func<byte[]> encode, Action<WriteAnswer> then, string? first = null) =>
            _ = new Errand(
        world,
        random,
        async machine =>
        {
            WriteAnswer answer = await machine.WriteAsync(key, encode()).ConfigureAwait(false);
            return (answer.Refusal is null ? () => then(answer) : null, answer.Refusal);
        },
        first);

    private void Try(string? hint)
    {
        int number = ++attempt;
        Machine machine = world.Machines.FirstOrDefault(m => m.ApiAddress == hint) ?? random.Pick(world.Machines);
        if (machine.Process is not { IsAlive: true } process)
        {
            world.Scheduler.After(random.Between(TimeSpan.Zero, MostWait), () => Again(number, null));
            return;
        }

        world.Scheduler.After(Patience, () => Again(number, null));
        process.After(random.Between(LeastWay, MostWay), () => _ = AskAsync(machine, process, number));
    }

    private async Task AskAsync(Machine machine, SimulatedProcess process, int number)
    {
        Action? answered;
        Refusal? refusal;
        try
        {
            (answered, refusal) = await ask(machine).ConfigureAwait(false);
        }
#pragma warning disable CA1031 // whatever it is, it is the node's failure and goes to the world
        catch (Exception exception)
#pragma warning restore CA1031
        {
            machine.Failed(exception);
            return;
        }

        bool isLost = random.Chance(LostAnswers) && !world.IsHealed; // otherwise a scan of many pages might not end in time
        if (!process.IsAlive || isLost) return; // the client notices when its patience ends
        world.Scheduler.After(random.Between(LeastWay, MostWay), () =>
        {
            if (isDone || number != attempt) return;
            if (answered is null)
            {
                world.Scheduler.After(
                    refusal!.LeaderApi is null ? random.Between(TimeSpan.Zero, MostWait) : TimeSpan.Zero,
                    () => Again(number, refusal.LeaderApi));
                return;
            }

            isDone = true;
            answered();
        });
    }

    private void Again(int number, string? hint)
    {
        if (!isDone && number == attempt) Try(hint);
    }
}
