using System.Globalization;
using Gache.Compare.Report;
using Gache.Compare.Subjects;
using Gache.Compare.Wires;

namespace Gache.Compare.Modes;

/// <summary>Measures by how much data of many shapes lets the resident memory of a new server grow, beside Valkey.</summary>
internal static class MemoryMode
{
    public static async Task RunAsync(Workbench bench, CompareOptions options, CancellationToken stop)
    {
        MemoryShape[] all = [.. MemoryShape.Usual, .. MemoryShape.Others];
        options.CheckWorks([.. all.Select(static shape => shape.Name)]);
        RedisProgram peer = RedisProgram.FindFirst();
        List<(MemoryShape Shape, Task<double> Own, Task<double> Peer)> rows = [];
        foreach (MemoryShape shape in all.Where(shape => options.Works?.Contains(shape.Name) is not false))
        {
            GacheNodes node = await GacheNodes.StartAsync(bench, shape.Name, 1, stop).ConfigureAwait(false);
            Task<double> own = await LoadAsync(node.Processes[0], node.Addresses[0], shape).ConfigureAwait(false);
            (MeasuredServer other, int port) = await peer.StartAsync(bench, ["--appendonly", "no"], stop).ConfigureAwait(false);
            rows.Add((shape, own, await LoadAsync(other, Workbench.Local(port), shape).ConfigureAwait(false)));
        }

        var table = new MarkdownTable("data", "gache, MiB", peer.Title, "ratio");
        List<double> logarithms = [];
        foreach ((MemoryShape shape, Task<double> own, Task<double> other) in rows)
        {
            double[] sizes = await Task.WhenAll(own, other).ConfigureAwait(false);
            table.Add(shape.Title, Show(sizes[0], "0"), Show(sizes[1], "0"), Show(sizes[0] / sizes[1], "0.00"));
            if (MemoryShape.Usual.Contains(shape)) logarithms.Add(Math.Log(sizes[0] / sizes[1]));
            if (shape == MemoryShape.Usual[^1]) table.Add("geometric mean of these", "", "", Show(Math.Exp(logarithms.Average()), "0.00"));
        }

        string circumstances = $"{DateTime.UtcNow:yyyy-MM-dd}; one run, {options.Duration.TotalSeconds} s after each load.";
        PerformancePage.Write(bench, options, "memory", $"{circumstances}\n\n{table}", PerformancePage.Methods);

        // The next server is loaded while this one rests.
        async Task<Task<double>> LoadAsync(MeasuredServer process, string address, MemoryShape shape)
        {
            using RespConnection connection = await RespConnection.OpenAsync(address, stop).ConfigureAwait(false);
            await connection.AskAsync(["PING"], stop).ConfigureAwait(false);
            long empty = process.ResidentBytes;
            await connection.RunAllAsync(shape.Commands(new Random(1)), stop).ConfigureAwait(false);
            return MeasureAsync(process, empty);
        }

        async Task<double> MeasureAsync(MeasuredServer process, long empty)
        {
            await Task.Delay(options.Duration, stop).ConfigureAwait(false);
            double mebibytes = (process.ResidentBytes - empty) / (double)(1 << 20);
            process.Kill();
            return mebibytes;
        }
    }

    private static string Show(double number, string format) => number.ToString(format, CultureInfo.InvariantCulture);
}
