using System.Text;
using Gache.Commands;
using Gache.Commands.Scripts;
using Gache.Commands.Tests;
using Gache.Node.Commands;
using Gache.Node.Requests;
using Gache.Primitives;
using Gache.Replication;
using Gache.Store.Effects;
using Gache.Store.WriteLimits;
using Xunit;

namespace Gache.Node.Tests.Commands;

/// <summary>Requests, answers and receipts between a client's node and a leader.</summary>
public sealed class RequestWireTests
{
    private static readonly ShardResult[] Ends =
    [
        Replied(5) with { HasChanged = true, CreditChange = new(-700, 300, Pops: true) },
        ShardResult.Refused(new Refusal(RefusalCode.MemoryFull, "füll")),
        Replied(300) with { HasWatchedChanged = true },
        new(ShardResultKind.MustSplit),
        new(ShardResultKind.MustRunLong),
        default,
    ];

    [Fact]
    public void A_request_arrives_as_it_was_sent()
    {
        var random = new Random(1);
        for (int i = 0; i < 500; i++)
        {
            ForwardedCalls sent = RandomRequest(random), read = Read(RequestWire.Encode(sent))!;
            Assert.Equal((sent.Term, sent.Receipt), (read.Term, read.Receipt));
            Assert.Equal(sent.Calls.Select(Show), read.Calls.Select(Show));
        }
    }

    [Fact]
    public void A_script_goes_as_its_hash_or_with_its_text_and_the_rights_go_along()
    {
        Script script = Script.Compile("return 'a text that is longer than its hash of forty digits'"u8);
        var command = new Invocation(CommandTable.Find("EVAL"u8)!, RespArgs.Of("EVAL"u8.ToArray(), script.Text, "0"u8.ToArray()));
        var options = new CallOptions(false, 1, 1) { Rights = new KeyRights([[1], []], [[2, 3]]) };
        var sent = new ForwardedCalls([new CommandCall([command with { Script = script }]) { Options = options }], 0, null);
        ReadOnlyMemory<byte> byHash = RequestWire.Encode(sent);
        Assert.Equal(-1, byHash.Span.IndexOf(script.Text));
        Assert.True(Read(byHash)!.LacksScripts);

        CommandCall read = RequestWire.ReadRequest(RequestWire.Encode(sent, [script]), new ScriptCache(new(0), new(0)))!.Calls[0];
        Assert.Equal(script.Text, read.Commands[0].Script!.Text);
        Assert.Equal(options.Rights.Read, read.Options.Rights!.Read);
        Assert.Equal(options.Rights.Write, read.Options.Rights.Write);
    }

    [Fact]
    public void The_calls_of_a_connection_share_its_credit_at_the_leader_and_a_read_sends_none()
    {
        (WorkerCredit worker, WorkerCredit producer) = (new(client: 5) { TakenBytes = 700, OverdraftBytes = 9, HasPopped = true }, new(7));
        CommandCall[] calls = [CallWith(worker), CallWith(worker), CallWith(producer), CallWith(null)];
        var sent = new ForwardedCalls(calls, 0, null);
        WorkerCredit?[] read =
            [.. Read(RequestWire.Encode(sent with { SendsCredit = true }))!.Calls.Select(static call => call.Options.Credit)];
        Assert.Equal([(700, 0), (700, 0), (0, 0), (null, null)], read.Select(static one => (one?.TakenBytes, one?.Client)));
        Assert.Same(read[0], read[1]);

        WorkerCredit named = Read(RequestWire.Encode(sent with { SendsCredit = true, SendsClient = true }))!.Calls[1].Options.Credit!;
        Assert.Equal((5ul, 700, 9, true), (named.Client, named.TakenBytes, named.OverdraftBytes, named.HasPopped));

        var unmarked = new ForwardedCalls([.. calls.Select(static _ => CallWith(null))], 0, null);
        Assert.Equal(RequestWire.Encode(unmarked).ToArray(), RequestWire.Encode(sent).ToArray());

        static CommandCall CallWith(WorkerCredit? credit) =>
            new([new Invocation(CommandTable.Find("RPOP"u8)!, RandomLines.ArgsOf(["RPOP", "k"]))])
            {
                Options = new(false, 1, 1) { Credit = credit },
            };
    }

    [Fact]
    public void An_answer_arrives_as_it_was_sent() =>
        Assert.Equal(Ends.Select(Show), ReadEnds(RequestWire.Encode(Ends), Ends.Length)!.Select(Show));

    [Fact]
    public void A_queued_try_travels_as_a_reply_and_other_commands_may_give_the_same_reply()
    {
        ReadOnlyMemory<byte> answer = RequestWire.Encode([new ShardResult(ShardResultKind.MustQueue)]);
        Assert.Equal([5, 32, 9, 0, 0, 0, .. "+INLINE\r\n"u8], answer.ToArray());
        Assert.Equal(ShardResultKind.MustQueue, ReadEnds(answer, 1, "BLPOP k 0")![0].Kind);
        Assert.Equal(ShardResultKind.Replied, ReadEnds(answer, 1, "EVAL script 0")![0].Kind);
    }

    [Fact]
    public void The_refusal_of_a_whole_request_counts_for_each_call()
    {
        var refusal = new Refusal(RefusalCode.NotServing, "starting");
        Assert.Equal([refusal, refusal], ReadEnds(RequestWire.Encode(refusal), 2)!.Select(static end => end.Answer.Refusal));
    }

    [Theory]
    [InlineData("NEWER", "k")]
    [InlineData("GET", "k", "too many")]
    [InlineData("GET")]
    public void A_request_with_a_wrong_command_is_refused(params string[] words)
    {
        var call = new CommandCall([new Invocation(CommandTable.Find("GET"u8)!, RandomLines.ArgsOf(words))]) { Options = default };
        Assert.Null(Read(RequestWire.Encode(new ForwardedCalls([call], 0, null))));
    }

    [Fact]
    public void Run_times_follow_the_results()
    {
        ReadOnlyMemory<byte> request = RequestWire.Encode(RandomRequest(new Random(2)));
        IReadOnlyList<CommandCall> atLeader = Read(request)!.Calls, atFollower = Read(request)!.Calls;
        ShardResult[] ends = [.. atLeader.Select(static _ => ShardResult.NoEffect)];
        atLeader[^1].RunMicroseconds = 12_345;
        byte[] plain = RequestWire.Encode(ends).ToArray(), timed = RequestWire.Encode(ends, timed: atLeader).ToArray();

        Assert.Equal(plain, timed[..^(sizeof(uint) * ends.Length)]);
        Assert.NotNull(RequestWire.ReadEnds(timed, atFollower));
        Assert.Equal(12_345, atFollower[^1].RunMicroseconds);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Only_a_node_that_can_read_it_is_told_that_a_call_needs_the_leader(bool isTold)
    {
        ReadOnlyMemory<byte> request = RequestWire.Encode(RandomRequest(new Random(2)));
        IReadOnlyList<CommandCall> atLeader = Read(request)!.Calls, atFollower = Read(request)!.Calls;
        ShardResult[] ends = [.. atLeader.Select(static _ => new ShardResult(ShardResultKind.MustRunLong))];
        atLeader[0].NeedsLeader = true;
        ReadOnlyMemory<byte> answer = RequestWire.Encode(ends, atLeader, isTold);

        Assert.Equal(ShardResultKind.MustRunLong, RequestWire.ReadEnds(answer, atFollower)![0].Kind);
        Assert.Equal(isTold, atFollower[0].NeedsLeader);
        Assert.Equal(isTold, answer.Span[0] != (byte)ShardResultKind.MustRunLong);
    }

    [Fact]
    public void Bytes_that_are_cut_or_go_on_are_refused()
    {
        byte[] request = RequestWire.Encode(RandomRequest(new Random(2))).ToArray(), answer = RequestWire.Encode(Ends).ToArray();
        for (int length = 0; length < request.Length; length++) Assert.Null(Read(request.AsMemory(0, length)));
        for (int length = 0; length < answer.Length; length++) Assert.Null(ReadEnds(answer.AsMemory(0, length), Ends.Length));
        Assert.Null(Read((byte[])[.. request, 0]));
        Assert.Null(ReadEnds((byte[])[.. answer, 0], Ends.Length));
    }

    [Fact]
    public void Damaged_bytes_are_refused_or_give_valid_calls()
    {
        var random = new Random(3);
        int refused = 0;
        for (int i = 0; i < 10_000; i++)
        {
            ForwardedCalls? read = Read(Damage(RequestWire.Encode(RandomRequest(random))));
            refused += read is null ? 1 : 0;
            Assert.All(read?.Calls.SelectMany(static call => call.Commands) ?? [],
                static one => Assert.True(one.Row.Takes(one.Args.Count)));
            if (ReadEnds(Damage(RequestWire.Encode(Ends)), Ends.Length) is { } ends) Assert.Equal(Ends.Length, ends.Length);
        }

        Assert.InRange(refused, 1_000, 9_900);

        byte[] Damage(ReadOnlyMemory<byte> whole)
        {
            byte[] bytes = whole.ToArray();
            for (int left = random.Next(1, 4); left > 0; left--) bytes[random.Next(bytes.Length)] = (byte)random.Next(256);
            return bytes;
        }
    }

    [Fact]
    public void A_receipt_that_is_too_long_keeps_short_replies_and_tells_which_calls_have_changed_keys()
    {
        ShardResult[] ends = [Replied(5) with { HasChanged = true }, Replied(900) with { HasChanged = true }, Replied(900), default];
        ShardResult[] read = ReadEnds(RequestWire.EncodeReceipt(ends, 800), ends.Length)!;
        Assert.Equal(Show(ends[0]), Show(read[0]));
        Assert.True(read[1] is { IsUnknown: true, MayGoElsewhere: false });
        Assert.True(read[2] is { IsUnknown: false, MayGoElsewhere: true });
        Assert.Equal(ShardResultKind.Deferred, read[3].Kind);
    }

    [Fact]
    public void A_receipt_keeps_a_large_popped_item_but_not_a_large_read_nor_the_reads_behind_it()
    {
        ShardResult[] ends = [Replied(1 << 20) with { HasChanged = true }, Replied(5), Replied(100_000), Replied(5)];
        ShardResult[] read = ReadEnds(RequestWire.EncodeReceipt(ends, 2 << 20), ends.Length)!;
        Assert.Equal(ends[..2].Select(Show), read[..2].Select(Show));
        Assert.All(read[2..], static end => Assert.True(end is { IsUnknown: false, MayGoElsewhere: true }));
    }

    [Fact]
    public void A_receipt_fits_every_capacity()
    {
        for (int capacity = RequestWire.LeastBytesOfEnds(Ends.Length); capacity < 400; capacity++)
        {
            ReadOnlyMemory<byte> receipt = RequestWire.EncodeReceipt(Ends, capacity);
            Assert.InRange(receipt.Length, 1, capacity);
            Assert.True(ReadEnds(receipt, Ends.Length)![0] is { HasChanged: true } or { IsUnknown: true });
        }
    }

    [Fact]
    public void An_error_keeps_its_kind_in_an_answer_and_in_a_receipt_whatever_its_text()
    {
        RespError[] errors =
        [
            new(ErrorKind.ReplyTooLarge, "ERR reworded"),
            new(ErrorKind.Ordinary, "ERR a reply has at most 9 bytes"),
            new(ErrorKind.UnknownCommand, "ERR no") { Command = "migrate" },
        ];
        ShardResult[] ends = [.. errors.Select(static error => ShardResult.Error(error) with { HasChanged = true })];
        Assert.Equal(errors, ReadEnds(RequestWire.Encode(ends), ends.Length)!.Select(static end => end.ReplyError));
        Assert.Equal(errors, ReadEnds(RequestWire.EncodeReceipt(ends, 1_000), ends.Length)!.Select(static end => end.ReplyError));
        for (int capacity = RequestWire.LeastBytesOfEnds(ends.Length); capacity < 200; capacity++)
            Assert.InRange(RequestWire.EncodeReceipt(ends, capacity).Length, 1, capacity);
    }

    [Fact]
    public void The_largest_reply_fits_into_an_answer_with_its_kinds()
    {
        ReplyKinds? kinds = null;
        var error = new RespError(ErrorKind.UnknownCommand, "ERR no") { Command = new('x', 64) };
        for (int place = 0; place < ushort.MaxValue; place++) kinds = ReplyKinds.Add(kinds, place, error);
        ShardResult[] ends = [Replied(512 * 1024), Replied(RequestWire.MaxCallBytes) with { Kinds = kinds }];
        Assert.InRange(RequestWire.Encode(ends).Length, RequestWire.MaxCallBytes, Cluster.Calls.CallLimits.MaxBodyBytes);
    }

    private static ForwardedCalls? Read(ReadOnlyMemory<byte> request) =>
        RequestWire.ReadRequest(request, new ScriptCache(new ByteBudget(1 << 20), new ByteBudget(1 << 20)));

    private static ShardResult[]? ReadEnds(ReadOnlyMemory<byte> bytes, int count, string line = "GET k")
    {
        RespArgs args = RandomLines.ArgsOf(line.Split(' '));
        var call = new CommandCall([new Invocation(CommandTable.Find(args.Span(0))!, args)]) { Options = default };
        return RequestWire.ReadEnds(bytes, [.. Enumerable.Repeat(call, count)]);
    }

    private static ShardResult Replied(int bytes) =>
        new(ShardResultKind.Replied, Value: Encoding.ASCII.GetBytes($"+{new('x', bytes - 3)}\r\n"));

    private static ForwardedCalls RandomRequest(Random random)
    {
        return new ForwardedCalls(Some(1, RandomCall), Number(), random.Next(2) == 0 ? null : new ReceiptId(Number(), Number()));

        ulong Number() => (ulong)random.NextInt64(1, long.MaxValue);

        T[] Some<T>(int least, Func<T> make) => [.. Enumerable.Range(0, random.Next(least, 4)).Select(_ => make())];

        CommandCall RandomCall()
        {
            bool isTransaction = random.Next(2) == 0;
            WatchedKey[] watched = Some(0, () => new WatchedKey("watched"u8.ToArray(), new KeyVersion(Number(), Number())));
            return new CommandCall(isTransaction ? Some(watched.Length > 0 ? 0 : 1, RandomCommand) : [RandomCommand()], watched)
            {
                IsTransaction = isTransaction,
                Options = new CallOptions(random.Next(2) == 0, random.Next(1 << 20), random.Next(1 << 20)),
            };
        }

        Invocation RandomCommand()
        {
            RespArgs args = RandomLines.ArgsOf(RandomLines.Next(random, RandomLines.OnKeys));
            return new Invocation(CommandTable.Find(args.Span(0))!, args) { Database = random.Next(16) };
        }
    }

    private static string Show(CommandCall call) => string.Join('|', [
        $"{call.IsTransaction} {call.Options}",
        .. call.Watched.Select(static one => $"{Encoding.ASCII.GetString(one.Key.Span)} {one.Version}"),
        .. call.Commands.Select(static one =>
            $"{one.Database} {string.Join(' ', Enumerable.Range(0, one.Args.Count).Select(i => one.Args.Text(i)))}")]);

    private static string Show(ShardResult end) =>
        $"{end.Kind} {end.Answer.Refusal} {end.HasChanged} {end.HasWatchedChanged} {end.CreditChange} "
        + $"{Encoding.ASCII.GetString(end.Value.Span)}";
}
