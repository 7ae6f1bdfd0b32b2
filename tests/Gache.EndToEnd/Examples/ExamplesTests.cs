using System.Globalization;
using Gache.EndToEnd.Harness;

namespace Gache.EndToEnd.Examples;

/// <summary>
/// Checks that the programs of <c>examples/</c> do what they say, in C# and in shell, because people copy them. The shell programs need
/// curl, so they run with the tests that need outside programs.
/// </summary>
public sealed partial class ExamplesTests
{
    private static readonly TimeSpan Long = TimeSpan.FromSeconds(90);

    /// <summary>Leases that last through a slow moment of a busy machine, for tests in which no holder dies.</summary>
    private static readonly (string Variable, string Value)[] NothingExpires = [("TTL", "30")];

    [Theory]
    [MemberData(nameof(Languages))]
    public async Task Lock_lets_one_command_after_the_other_run_with_tokens_that_rise(string language)
    {
        await using Shard shard = await Shard.StartAsync();
        string journal = shard.Folder["journal"];
        ChildProcess[] all = [.. Enumerable.Range(0, 3).Select(n => Run(
            shard, language, NothingExpires, "lock", "nightly", "sh", "-c", $"echo enter $GACHE_FENCING_TOKEN >> '{journal}'; sleep 0.3; echo leave $GACHE_FENCING_TOKEN >> '{journal}'; exit {n}"))];
        await Wait.UntilAsync("one holds it", () => Task.FromResult(File.Exists(journal)));
        await (await shard.LeaderAsync()).Process.KillAsync();
        for (int n = 0; n < all.Length; n++) Assert.Equal(n, await all[n].ExitAsync(Long));
        string[] lines = await File.ReadAllLinesAsync(journal, TestContext.Current.CancellationToken);
        Assert.Equal(2 * all.Length, lines.Length);
        ulong[] tokens = [.. lines.Where(line => line.StartsWith("enter", StringComparison.Ordinal)).Select(NumberAtTheEnd)];
        Assert.Equal(tokens.Order(), tokens);
        for (int n = 0; n < lines.Length; n += 2) Assert.Equal($"leave {tokens[n / 2]}", lines[n + 1]);
        foreach (ChildProcess one in all) await one.DisposeAsync();
        await using ChildProcess next = Run(shard, language, NothingExpires, "lock", "nightly", "true");
        Assert.Equal(0, await next.ExitAsync(Long)); // the lock was released
    }

    [Theory]
    [MemberData(nameof(Languages))]
    public async Task Leader_election_has_one_leader_at_a_time_and_elects_another_when_it_dies_or_resigns(string language)
    {
        await using Shard shard = await Shard.StartAsync();
        await using ChildProcess first = Run(shard, language, "leader", "boss", "candidate-0");
        await using ChildProcess second = Run(shard, language, "leader", "boss", "candidate-1");
        await using ChildProcess third = Run(shard, language, "leader", "boss", "candidate-2");
        List<ChildProcess> candidates = [first, second, third];
        ulong term = 0;
        for (int round = 0; round < 3; round++)
        {
            ChildProcess leader = await Wait.ForAsync("one leads", () => Task.FromResult(candidates.Find(one => TermOf(one) > 0)), Long);
            Assert.True(TermOf(leader) > term, $"term {TermOf(leader)} after {term}");
            term = TermOf(leader);
            Assert.All(candidates.Where(one => one != leader), one => Assert.Equal(0ul, TermOf(one)));
            if (round == 0) await (await shard.LeaderAsync()).Process.KillAsync(); // the shard's leader, not the elected candidate
            if (round == 0) await Wait.UntilAsync("it renews its lock at the next leader", async () => await shard.ReadAsync(shard.Running.First(), "boss") is not null);
            if (round == 1) leader.Send(UnixSignal.Terminate);
            else await leader.KillAsync();
            if (round == 1) Assert.Equal(0, await leader.ExitAsync(Long));
            candidates.Remove(leader);
        }
    }

    [Theory]
    [MemberData(nameof(Languages))]
    public async Task Rate_limiter_allows_exactly_its_limit_in_a_window(string language)
    {
        await using Shard shard = await Shard.StartAsync(size: 1);
        ChildProcess[] all = [.. Enumerable.Range(0, 8).Select(_ => Run(shard, language, "rate-limit", "mails", "3", "10m"))];
        int passed = 0;
        foreach (ChildProcess one in all)
        {
            int code = await one.ExitAsync(Long);
            Assert.True(code is 0 or 1, $"{one.Log}");
            if (code == 0) passed++;
            await one.DisposeAsync();
        }

        Assert.Equal(3, passed);
        Assert.Equal("3", await shard.ReadAsync(shard.First, "mails"));
    }

    [Theory]
    [MemberData(nameof(Languages))]
    public async Task Configuration_is_printed_as_it_changes(string language)
    {
        await using Shard shard = await Shard.StartAsync();
        Node writer = shard.Nodes[1];
        await shard.WriteAsync(writer, "config", "a=1");
        await using ChildProcess follower = Run(shard, language, "config", "config");
        await SeenAsync("a=1");
        await shard.WriteAsync(writer, "config", "a=2");
        await SeenAsync("a=2");
        await (await shard.LeaderAsync()).Process.KillAsync();
        Node left = await shard.LeaderAsync();
        await shard.WriteAsync(left, "config", "a=3");
        await SeenAsync("a=3");
        Assert.Equal(204, (await Wait.ForAnswerAsync(() => shard.Client.FollowAsync(HttpMethod.Delete, left.Key("config"), null, ("Idempotency-Key", "gone")))).Status);
        await SeenAsync("gone");
        await shard.WriteAsync(left, "config", "a=4");
        await SeenAsync("a=4");
        string[] seen = [.. follower.Output.Lines.Select(line => line.Split(' ')[^1])];
        Assert.Equal(["a=1", "a=2", "a=3", "gone", "a=4"], seen.Where((value, n) => n == 0 || value != seen[n - 1])); // a write that was repeated may have taken effect twice

        Task SeenAsync(string value) => Wait.UntilAsync($"{value} is printed", () => Task.FromResult(follower.Output.Contains(value)), Long);
    }

    /// <summary>The new cluster refuses the id of the last event, and its revisions start again.</summary>
    [Theory]
    [MemberData(nameof(Languages))]
    public async Task Configuration_is_followed_into_a_new_cluster(string language)
    {
        await using Shard shard = await Shard.StartAsync(size: 1);
        await shard.WriteAsync(shard.First, "config", "a=1");
        await using ChildProcess follower = Run(shard, language, "config", "config");
        await SeenAsync("a=1");
        await shard.First.Process.KillAsync();
        Directory.Delete(shard.First.Folder, recursive: true);
        await shard.First.StartReadyAsync();
        await shard.WriteAsync(shard.First, "config", "a=2");
        await SeenAsync("a=2");

        Task SeenAsync(string value) => Wait.UntilAsync($"{value} is printed", () => Task.FromResult(follower.Output.Contains(value)), Long);
    }

    [Theory]
    [MemberData(nameof(Languages))]
    public async Task Work_queue_loses_no_job_when_a_leader_and_a_worker_are_killed(string language)
    {
        await using Shard shard = await Shard.StartAsync();
        ChildProcess[] workers = [.. Enumerable.Range(0, 2).Select(_ => Work())];
        for (int job = 0; job < 6; job++)
        {
            await using ChildProcess add = Run(shard, language, "queue", "add", "mail", $"job-{job}");
            Assert.Equal(0, await add.ExitAsync(Long));
            if (job == 1) await (await shard.LeaderAsync()).Process.KillAsync();
            if (job == 3) await workers[0].KillAsync();
        }

        await Wait.UntilAsync("every job was done", () => Task.FromResult(
            Enumerable.Range(0, 6).All(job => workers.Any(worker => worker.Output.Contains($"job-{job}")))), Long);
        foreach (ChildProcess worker in workers) await worker.DisposeAsync();

        ChildProcess Work() => language == "shell" ? Run(shard, language, "queue", "work", "mail", "echo") : Run(shard, language, "queue", "work", "mail");
    }

    /// <summary>Many characters have a meaning for the shell and for curl. In a job they are only text.</summary>
    [Theory]
    [MemberData(nameof(Languages))]
    public async Task Work_queue_keeps_each_job_as_it_is_written(string language)
    {
        await using Shard shard = await Shard.StartAsync(size: 1);
        await File.WriteAllTextAsync(shard.Folder["secret"], "what curl must not read", TestContext.Current.CancellationToken);
        string[] jobs = ["@secret", "-n 100%25 & [a-c] {x,y}? #1 + 'one' \"two\" $HOME `id` \\ übung", "two\nlines\r\n\n"];
        for (int n = 0; n < jobs.Length; n++)
        {
            await using ChildProcess add = Run(shard, language, "queue", "add", "mail & more", jobs[n]);
            Assert.Equal(0, await add.ExitAsync(Long));
            Assert.Equal(jobs[n], await shard.ReadAsync(shard.First, Uri.EscapeDataString($"{{mail & more}}job-{n + 1}")));
        }

        await using ChildProcess none = Run(shard, language, "queue", "add", "mail & more", "");
        Assert.Equal(64, await none.ExitAsync(Long)); // an empty job would count as done
        if (language != "shell") return; // only the shell program runs jobs; the other one prints them
        await using ChildProcess worker = Run(shard, language, "queue", "work", "mail & more", "sh", "-c", "printf '<%s>' \"$1\" >>done", "sh");
        string all = string.Concat(jobs.Select(job => $"<{job}>"));
        await Wait.UntilAsync("each was done", () => Task.FromResult(File.Exists(shard.Folder["done"]) && File.ReadAllText(shard.Folder["done"]) == all), Long);
    }

    [Theory]
    [MemberData(nameof(Languages))]
    public async Task Names_with_any_characters_are_keys(string language)
    {
        await using Shard shard = await Shard.StartAsync(size: 1);
        const string Name = "to 100% of [us] & {them}? #1+é";
        await using ChildProcess call = Run(shard, language, "rate-limit", Name, "3", "10m");
        Assert.Equal(0, await call.ExitAsync(Long));
        Assert.Equal("1", await shard.ReadAsync(shard.First, Uri.EscapeDataString(Name)));

        await shard.WriteAsync(shard.First, Uri.EscapeDataString(Name + "config"), "a=1");
        await using ChildProcess follower = Run(shard, language, "config", Name + "config");
        await Wait.UntilAsync("the value is printed", () => Task.FromResult(follower.Output.Contains("a=1")), Long);
        await shard.WriteAsync(shard.First, Uri.EscapeDataString(Name + "config"), "a=2");
        await Wait.UntilAsync("and its change", () => Task.FromResult(follower.Output.Contains("a=2")), Long);
    }

    /// <summary>The machines are in time zones that never have the same date.</summary>
    [Theory]
    [MemberData(nameof(Languages))]
    public async Task Job_is_done_once_a_day_by_one_of_three_machines(string language)
    {
        await using Shard shard = await Shard.StartAsync(size: 1);
        string[] zones = ["Pacific/Kiritimati", "Etc/GMT+12", "UTC"];
        DateTime day;
        int round = 0;
        do // again if midnight came in between
        {
            day = DateTime.UtcNow.Date;
            string name = $"report {++round}";
            ChildProcess[] all = [.. zones.Select(zone => Once(name, ("TZ", zone)))];
            foreach (ChildProcess one in all) Assert.Equal(0, await EndAsync(one));
            Assert.Equal(0, await EndAsync(Once(name))); // a machine that comes late finds the lock free
            if (day == DateTime.UtcNow.Date) Assert.Single(await File.ReadAllLinesAsync(shard.Folder[name], TestContext.Current.CancellationToken));
            Assert.Equal(0, await EndAsync(Once(name, ("DAY", "another day"))));
            if (day == DateTime.UtcNow.Date) Assert.Equal(2, (await File.ReadAllLinesAsync(shard.Folder[name], TestContext.Current.CancellationToken)).Length);
        }
        while (day != DateTime.UtcNow.Date);

        ChildProcess Once(string name, params (string, string)[] settings) => Run(shard, language, [.. NothingExpires, .. settings], "once-a-day", name, "sh", "-c", $"echo done >>'{name}'");
    }

    [Theory]
    [MemberData(nameof(Languages))]
    public async Task The_daily_job_starts_again_if_a_machine_dies_or_the_job_fails(string language)
    {
        await using Shard shard = await Shard.StartAsync(size: 1);
        string journal = shard.Folder["journal"];
        ChildProcess first = Once();
        await Wait.UntilAsync("the first one works", () => Task.FromResult(File.Exists(journal) && File.ReadAllText(journal) == "try\n"), Long);
        ChildProcess[] others = [Once(), Once()];
        await first.KillAsync();
        await first.DisposeAsync();
        int[] codes = [await EndAsync(others[0]), await EndAsync(others[1])];
        Assert.Equal([0, 3], codes.Order());
        Assert.Equal(["try", "try", "try", "done"], await File.ReadAllLinesAsync(journal, TestContext.Current.CancellationToken));

        // The first attempt never ends, the second fails, and the third succeeds.
        ChildProcess Once() => Run(
            shard, language, [("DAY", "2026-01-01")], "once-a-day", "report", "sh", "-c",
            "echo try >>journal; case $(wc -l <journal) in 1) sleep 1000;; 2) exit 3;; esac; echo done >>journal");
    }

    private static ulong TermOf(ChildProcess candidate) =>
        candidate is { HasExited: false, Output.Lines: [.., var last] } && last.StartsWith("leads", StringComparison.Ordinal) ? NumberAtTheEnd(last) : 0;

    private static ulong NumberAtTheEnd(string line) => ulong.Parse(line.Split(' ')[^1], CultureInfo.InvariantCulture);

    private static async Task<int> EndAsync(ChildProcess one)
    {
        int code = await one.ExitAsync(Long);
        await one.DisposeAsync();
        return code;
    }

    private static ChildProcess Run(Shard shard, string language, string example, params string[] arguments) => Run(shard, language, [], example, arguments);

    private static ChildProcess Run(Shard shard, string language, (string Variable, string Value)[] settings, string example, params string[] arguments)
    {
        var environment = new Dictionary<string, string>
        {
            ["GACHE"] = string.Join(',', shard.Nodes.Select(node => node.Api)),
            ["TTL"] = "6",
            ["CLAIM"] = "6",
            ["IDLE"] = "60",
        };
        foreach ((string variable, string value) in settings) environment[variable] = value;
        string folder = Path.Combine(ServerBinary.Root, "examples");
        if (language == "shell")
        {
            string script = example switch
            {
                "lock" => "lock.sh",
                "once-a-day" => "once-a-day.sh",
                "leader" => "leader-election.sh",
                "rate-limit" => "rate-limit.sh",
                "config" => "config-reload.sh",
                _ => "work-queue.sh",
            };
            return new ChildProcess(script, "sh", [Path.Combine(folder, "shell", script), .. arguments], shard.Folder.Path, environment);
        }

        string built = Path.Combine(folder, "Gache.Examples", "bin", new DirectoryInfo(AppContext.BaseDirectory.TrimEnd('/')).Parent!.Name, "net11.0", "Gache.Examples");
        return new ChildProcess($"example {example}", built, [example, .. arguments], shard.Folder.Path, environment);
    }
}
