using Gache.Replication.Reads;
using Gache.Replication.Requests;
using Gache.Store.Effects;
using Gache.Store.Paging;

namespace Gache.Replication.Tests.Replicas;

/// <summary>A request that runs one function on the keys.</summary>
internal sealed class OneCommand : StoreRequest
{
    private readonly Func<AppliedKeys, bool> run;
    private bool result;

    public OneCommand(bool isReadOnly, Func<AppliedKeys, bool> run, ReadLevel level = ReadLevel.Linearizable) =>
        (IsReadOnly, Level, this.run) = (isReadOnly, level, run);

    public CommandEnd End { get; private set; }

    public override int Count => 1;

    public override int Bytes => 1;

    public OneCommand AsLong()
    {
        IsLong = true;
        return this;
    }

    public OneCommand Blocking()
    {
        MayBlock = true;
        return this;
    }

    public async Task<bool> RunAtAsync(Replica replica)
    {
        await replica.RunAsync(this).ConfigureAwait(false);
        return Refusal is not null || result;
    }

    public override bool Run(AppliedKeys keys, Refusal? noSpace)
    {
        keys.BeginCommand(0, null);
        try
        {
            using PagerMode refusing = keys.RefuseColdData();
            result = run(keys);
        }
        catch (ColdDataException cold)
        {
            keys.Refuse(cold);
        }

        End = keys.EndCommand(out _);
        return End != CommandEnd.EntryFull;
    }
}
