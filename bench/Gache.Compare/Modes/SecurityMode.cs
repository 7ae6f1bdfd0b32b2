using System.Globalization;
using System.Text;
using Gache.Bench;
using Gache.Bench.Keys;
using Gache.Bench.Wire;
using Gache.Compare.Report;
using Gache.Compare.Subjects;

namespace Gache.Compare.Modes;

/// <summary>Measures what the cluster's key costs: TLS between the nodes, and HTTPS for clients.</summary>
internal static class SecurityMode
{
    private const int KeyCount = 10_000;
    private const int ValueBytes = 100;
    private const int Callers = 64;

    private static readonly KeySpace Keys = new("gache:8000", "", ValueBytes);

    public static async Task RunAsync(Workbench bench, CompareOptions options, CancellationToken stop)
    {
        string circumstances = bench.Circumstances(options);
        options = options.OrOnly(Contestants.Three);
        using var secret = new ClusterSecret(bench.Folder);
        var cases = new List<(string What, Measured Clear, Measured Secure)>();
        foreach (int count in (int[])[3, 1])
        {
            if (!options.Wants(count == 1 ? Contestants.One : Contestants.Three)) continue;
            string nodes = count == 1 ? "one node with the key" : "three nodes with the key";
            WireSubject clear = await StartAsync(bench, "clear", count, stop).ConfigureAwait(false);
            (WireSubject open, WireSubject https) = await StartAsync(bench, secret, count, stop).ConfigureAwait(false);
            foreach (Part part in (Part[])[Part.ParallelSet, Part.ParallelGet])
            {
                var without = new Measured(clear, part, Callers);
                cases.Add(($"{nodes}, clients in clear text", without, new Measured(open, part, Callers)));
                cases.Add(($"{nodes}, clients over HTTPS", without, new Measured(https, part, Callers)));
            }
        }

        if (options.Wants(Contestants.Bare))
        {
            (WireSubject bare, WireSubject https) = await StartBareAsync(bench, secret, stop).ConfigureAwait(false);
            cases.Add(("bare endpoint, clients over HTTPS", new Measured(bare, Part.ParallelGet, Callers), new Measured(https, Part.ParallelGet, Callers)));
        }

        await Measured.RunRoundsAsync([.. cases.SelectMany(pair => (Measured[])[pair.Clear, pair.Secure]).Distinct()], options, stop).ConfigureAwait(false);
        var table = new MarkdownTable("what", "who", "requests/s", "rate (without a key = 1)", "CPU a request, us", "CPU without a key");
        foreach ((string what, Measured clear, Measured secure) in cases)
        {
            table.Add(
                secure.Operation, what, secure.Rate.ShowMedian("N0"), secure.RatioTo(clear).Show("0.00"),
                secure.ServerMicroseconds.ShowMedian("0"), clear.ServerMicroseconds.ShowMedian("0"));
        }

        var text = new StringBuilder(circumstances).Append(CultureInfo.InvariantCulture, $" {Callers} callers on kept connections, values of {ValueBytes} bytes.\n\n").Append(table);
        PerformancePage.Write(bench, options, "security", text.ToString(), "docs/security.md");
    }

    private static async Task<WireSubject> StartAsync(Workbench bench, string name, int count, CancellationToken stop)
    {
        GacheNodes nodes = await GacheNodes.StartAsync(bench, string.Create(CultureInfo.InvariantCulture, $"{name}{count}"), count, stop).ConfigureAwait(false);
        return await FilledAsync(await nodes.SubjectAsync("", Keys, KeyCount, stop).ConfigureAwait(false), stop).ConfigureAwait(false);
    }

    /// <summary>Starts nodes with the key. Returns them twice: asked in clear text without a login, and over HTTPS with a token.</summary>
    private static async Task<(WireSubject Open, WireSubject Https)> StartAsync(Workbench bench, ClusterSecret secret, int count, CancellationToken stop)
    {
        GacheNodes nodes = await GacheNodes.StartAsync(
            bench, string.Create(CultureInfo.InvariantCulture, $"secure{count}"), Workbench.Built("GACHE_COMPARE_NODE"), count, stop, secret).ConfigureAwait(false);
        WireSubject open = await nodes.SubjectAsync("", Keys, KeyCount, stop).ConfigureAwait(false);
        var https = new WireSubject($"https{count}", "", nodes.Processes, new KeyWire(Keys, Verification.Content, null), KeyCount, open.Addresses, await secret.AllowAsync(open.Addresses[0], stop).ConfigureAwait(false));
        return (await FilledAsync(open, stop).ConfigureAwait(false), await FilledAsync(https, stop).ConfigureAwait(false));
    }

    /// <summary>Starts the bare endpoint, with and without HTTPS. It shows what TLS costs any server on this runtime.</summary>
    private static async Task<(WireSubject Clear, WireSubject Https)> StartBareAsync(Workbench bench, ClusterSecret secret, CancellationToken stop)
    {
        (int clear, int https) = (bench.FreePort(), bench.FreePort());
        string certificate = secret.WriteServerCertificate();
        MeasuredServer process = bench.Start(
            Contestants.Bare, Workbench.Built("GACHE_COMPARE_BARE"), "--urls", $"http://{Workbench.Local(clear)};https://{Workbench.Local(https)}",
            "--Kestrel:Certificates:Default:Path", certificate, "--Kestrel:Certificates:Default:KeyPath", certificate);
        await Contestants.ListensAsync(process, https, stop).ConfigureAwait(false);
        var wire = new KeyWire(Keys, Verification.Length, null); // the endpoint has one value for all keys
        return (
            await FilledAsync(new WireSubject(Contestants.Bare, "", [process], wire, KeyCount, [Workbench.Local(clear)]), stop).ConfigureAwait(false),
            await FilledAsync(new WireSubject("bare-https", "", [process], wire, KeyCount, [Workbench.Local(https)], secret.LoginWith("none")), stop).ConfigureAwait(false));
    }

    private static async Task<WireSubject> FilledAsync(WireSubject subject, CancellationToken stop)
    {
        await subject.FillAsync(stop).ConfigureAwait(false);
        return subject;
    }
}
