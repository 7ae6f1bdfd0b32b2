using Gache.Replication.Proposals;
using Gache.Replication.Requests;
using Gache.Store.Effects;

namespace Gache.Replication.Tests.Replicas;

/// <summary>A request that runs one function on the keys, and leaves the function's result as its receipt.</summary>
internal sealed class ForwardedCommand : StoreRequest
{
    private readonly Func<AppliedKeys, byte[]> run;

    public ForwardedCommand(ReceiptWait wait, Func<AppliedKeys, byte[]> run) => (Receipt, Term, this.run) = (wait.Id, wait.Term, run);

    public override int Count => 1;

    public override int Bytes => 1;

    public override bool Run(AppliedKeys keys, Refusal? noSpace)
    {
        var rehearsal = (Rehearsal)keys;
        rehearsal.ReserveReceipt(1);
        keys.BeginCommand(0, null);
        byte[] reply = run(keys);
        CommandEnd end = keys.EndCommand(out _);
        keys.CountReply(reply.Length);
        rehearsal.ReserveReceipt(0);
        if (end == CommandEnd.Done) rehearsal.AddReceipt(Receipt!.Value, reply);
        return end != CommandEnd.EntryFull;
    }
}
