using System.Text;
using System.Text.Json;
using Gache.Node.Access;
using Gache.Node.Alarms;
using Gache.Node.Json;
using Gache.Primitives;
using Gache.Store;
using Gache.Store.Items;
using Gache.Store.Slots;

namespace Gache.Node.Top;

/// <summary>Writes the part of a report that a user may see (P13).</summary>
internal static class TopJson
{
    private static readonly string[] PartsOfClient = ["protocol", "host", "user", "name", "library"];

    /// <summary>Returns the answer to <c>GET /top</c>.</summary>
    /// <param name="report">The report of all nodes.</param>
    /// <param name="grant">The user's rights.</param>
    /// <param name="limit">The most rows of a table. Nodes and databases are complete.</param>
    /// <param name="nameOf">Returns the name of the application with an id; null if there is none.</param>
    public static ByteWriter Write(TopReport report, Grant grant, int limit, Func<int, string?>? nameOf = null) =>
        JsonText.ObjectLine(JsonText.Options, 4_096, json =>
        {
            WriteTables(json, report, grant, limit);
            WriteApplications(json, report, limit, nameOf);
        });

    private static void WriteTables(Utf8JsonWriter json, TopReport report, Grant grant, int limit)
    {
        bool seesAll = grant.ForAll(Rights.Read, []) is not null;
        json.WriteNumber("seconds", Math.Round(report.Sampled.TotalSeconds, 1));
        json.WriteNumber("measuredPercent", report.MeasuredSlots * 100 / Slot.Count);
        json.WriteBoolean("allKeys", seesAll);
        if (report.Nodes.Sum(static row => row.Figures.Bytes) is > 0 and long coldBytes) json.WriteNumber("coldBytes", coldBytes);
        json.WriteStrings("missing", report.Missing);
        AlarmReport.Write(json, report.Alarms);
        WriteAll(json, "nodes", report.Nodes, WriteNode);
        WriteAll(json, "databases", report.Databases.OrderBy(static row => row.Name[0]), WriteDatabase);
        WriteAll(json, "hotKeys", report.HotKeys.Where(MayRead).Take(limit), WriteHotKey);
        WriteAll(json, "largeKeys", report.LargeKeys.Where(MayRead).Take(limit), WriteLargeKey);
        TopRow[] prefixes = [.. report.Prefixes.Where(row => MayRead(row) && IsGroup(row, report.Prefixes)).Take(limit)];
        WriteAll(json, "prefixes", prefixes, WritePrefix);
        json.WriteNumber("otherBytes", BytesBeside(prefixes, report.Databases));
        WriteAll(json, "commands", report.Commands.OrderByDescending(MeanMilliseconds).Take(limit), WriteCommand);
        TopRow[] errors = seesAll ? report.Errors : TopRow.Heaviest(report.Errors.Select(WithoutText));
        WriteRate(json, "errorsPerSecond", errors.Sum(static row => row.Figures.Requests));
        WriteAll(json, "errors", errors.Take(limit), (writer, row) => WriteError(writer, row, report.Commands));
        WriteAll(json, "slowLog", report.SlowLog.Take(limit).Select(call => seesAll ? call : call with { Arguments = [] }), WriteSlowCall);
        WriteAll(json, "clients", report.Clients.Take(limit), WriteClient);

        // Rights are given for prefixes. So the right to a name is also that to all keys that begin with it.
        bool MayRead(TopRow row) => grant.For(Rights.Read, Databases.NameOf(row.Name)) is not null;
    }

    /// <summary>An application ranks by its share of a shard's time or of all memory, whichever is larger.</summary>
    private static void WriteApplications(Utf8JsonWriter json, TopReport report, int limit, Func<int, string?>? nameOf)
    {
        double allBytes = Math.Max(1, report.Databases.Concat(report.LargeApplications).Sum(static row => row.Figures.Bytes));
        IEnumerable<KeyValuePair<int, TopFigures>> sums = report.BusyApplications.Concat(report.LargeApplications)
            .AggregateBy(TopReport.ApplicationOf, default(TopFigures), static (sum, row) => sum.Plus(row.Figures))
            .OrderByDescending(one => Math.Max(one.Value.Microseconds / 1_000_000, one.Value.Bytes / allBytes));
        WriteAll(json, "applications", sums.Take(limit), (writer, one) =>
        {
            writer.WriteString("name", nameOf?.Invoke(one.Key) ?? "(removed)");
            writer.WriteNumber("keys", one.Value.Count);
            writer.WriteNumber("bytes", one.Value.Bytes);
            WriteRate(writer, "timePercent", one.Value.Microseconds / 10_000);
            WriteRate(writer, "perSecond", one.Value.Requests);
        });
    }

    /// <summary>Returns false for a prefix of a single key, and for one whose keys all have a longer prefix.</summary>
    private static bool IsGroup(TopRow prefix, TopRow[] all) => prefix.Figures.Count > 1 && !all.Any(other =>
        other.Name.Length > prefix.Name.Length && other.Figures.Count >= prefix.Figures.Count && other.Name.StartsWith(prefix.Name));

    /// <summary>Returns the memory of the keys that have none of these prefixes. One prefix may begin with another.</summary>
    private static long BytesBeside(TopRow[] prefixes, TopRow[] databases)
    {
        long explained = prefixes.Where(row => !prefixes.Any(other => other != row && row.Name.StartsWith(other.Name)))
            .Sum(static row => row.Figures.Bytes);
        return Math.Max(0, databases.Sum(static row => row.Figures.Bytes) - explained);
    }

    private static double MeanMilliseconds(TopRow row) => row.Figures.Microseconds / Math.Max(row.Figures.Requests, 0.001) / 1_000;

    private static void WriteAll<T>(Utf8JsonWriter json, string name, IEnumerable<T> rows, Action<Utf8JsonWriter, T> writeFields)
    {
        json.WriteStartArray(name);
        foreach (T row in rows)
        {
            json.WriteStartObject();
            writeFields(json, row);
            json.WriteEndObject();
        }

        json.WriteEndArray();
    }

    private static void WriteNode(Utf8JsonWriter json, TopRow row)
    {
        json.WriteString("node", Encoding.UTF8.GetString(row.Name));
        json.WriteNumber("connections", row.Figures.Count);
        WriteRate(json, "perSecond", row.Figures.Requests);
    }

    private static void WriteDatabase(Utf8JsonWriter json, TopRow row)
    {
        json.WriteNumber("db", row.Name[0]);
        json.WriteNumber("keys", row.Figures.Count);
        json.WriteNumber("bytes", row.Figures.Bytes);
    }

    private static void WriteHotKey(Utf8JsonWriter json, TopRow row)
    {
        WriteName(json, "key"u8, row);
        WriteRate(json, "readsPerSecond", row.Figures.Requests - row.Figures.Writes);
        WriteRate(json, "writesPerSecond", row.Figures.Writes);
    }

    private static void WriteLargeKey(Utf8JsonWriter json, TopRow row)
    {
        WriteName(json, "key"u8, row);
        if (row.Figures.Kind != ValueKind.String) JsonSize.Write(json, new CollectionSize(row.Figures.Kind, row.Figures.Count));
        json.WriteNumber("bytes", row.Figures.Bytes);
    }

    private static void WritePrefix(Utf8JsonWriter json, TopRow row)
    {
        WriteName(json, "prefix"u8, row);
        json.WriteNumber("keys", row.Figures.Count);
        json.WriteNumber("bytes", row.Figures.Bytes);
    }

    private static void WriteCommand(Utf8JsonWriter json, TopRow row)
    {
        json.WriteString("command", Encoding.UTF8.GetString(row.Name));
        WriteRate(json, "perSecond", row.Figures.Requests);
        json.WriteNumber("meanMs", Math.Round(Math.Min(MeanMilliseconds(row), row.Figures.MaxMicroseconds / 1_000.0), 2));
        json.WriteNumber("maxMs", row.Figures.MaxMicroseconds / 1_000.0);
    }

    private static TopRow WithoutText(TopRow error) => error with { Name = (ErrorLabel.Parse(error.Name) with { Text = "" }).Encode() };

    private static void WriteError(Utf8JsonWriter json, TopRow row, TopRow[] commands)
    {
        var error = ErrorLabel.Parse(row.Name);
        double calls = commands.Where(one => Ascii.Equals(one.Name, error.Command)).Sum(static one => one.Figures.Requests);
        json.WriteString("command", error.Command);
        json.WriteString("code", error.Code);
        json.WriteString("text", error.Text);
        WriteRate(json, "perSecond", row.Figures.Requests);
        WriteRate(json, "percent", calls > row.Figures.Requests ? 100 * row.Figures.Requests / calls : 100);
    }

    private static void WriteSlowCall(Utf8JsonWriter json, TopSlowCall call)
    {
        json.WriteString("time", DateTime.UnixEpoch.AddSeconds(call.UnixSeconds));
        json.WriteNumber("ms", call.Microseconds / 1_000.0);
        json.WriteString("command", call.Command);
        JsonBytes.Write(json, "arguments"u8, call.Arguments);
        json.WriteString("client", call.Client);
    }

    private static void WriteClient(Utf8JsonWriter json, TopRow row)
    {
        foreach ((string name, string text) in PartsOfClient.Zip(ClientLabel.Parse(row.Name))) json.WriteString(name, text);
        json.WriteNumber("connections", row.Figures.Count);
        json.WriteNumber("blocked", row.Figures.Blocked);
        WriteRate(json, "timePercent", row.Figures.Microseconds / 10_000);
        WriteRate(json, "perSecond", row.Figures.Requests);
    }

    private static void WriteName(Utf8JsonWriter json, ReadOnlySpan<byte> field, TopRow row)
    {
        json.WriteNumber("db", Databases.NumberOf(Databases.Of(row.Name)));
        JsonBytes.Write(json, field, Databases.NameOf(row.Name));
    }

    private static void WriteRate(Utf8JsonWriter json, string name, double rate) =>
        json.WriteNumber(name, Math.Round(Math.Max(0, rate), 1));
}
