using System.Text.Json;
using Gache.Node.Json;
using Gache.Node.Operate;
using Gache.Server.Http.Parameters;
using Gache.Store;
using Gache.Store.Settings;
using Gache.Store.Slots;

namespace Gache.Server.Http.Cluster.Operate;

/// <summary>Describes and writes the field <c>report</c> of <c>GET /cluster/moves</c>.</summary>
internal static class SlotReportText
{
    private static readonly Field Level = new("featureLevel", "integer", "the shard's feature level");
    private static readonly Field StoreBytes = new("storeBytes", "integer", "the memory that the shard's data uses");
    private static readonly Field MaxStoreBytes = new("maxStoreBytes", "integer", "the memory limit for the shard's data");
    private static readonly Field IndexBytes = new("indexBytes", "integer", "the part of 'storeBytes' that search indexes use");
    private static readonly Field MaxIndexBytes = new("maxIndexBytes", "integer", "the most memory that the node can give to indexes");
    private static readonly Field Evicts = new("evicts", "boolean", "true if the shard evicts keys when memory is short");
    private static readonly Field SlotBytes = new("slotBytes", "array", "the memory used by each of the 16,384 slots")
    {
        Item = new Field("", "integer", "an estimate in bytes"),
    };

    private static readonly Field Slots = OperatorForms.SlotsOf("its slots");
    private static readonly Field Required = new("required", "boolean",
        "true if the slots must stay in one shard, because the commands that use them together would otherwise fail. "
        + "False if MSET is the only such command");
    private static readonly Field Growing = new("growing", "boolean",
        "true if the commands keep using new key names, so that the group can grow to any slot of the shard");
    private static readonly Field Commands = new("commands", "array",
        "examples of commands that use the slots together")
    {
        Item = new Field("", "string", "a name"),
    };
    private static readonly Field Prefixes = new("prefixes", "array", "with prefixes=true: examples of key prefixes in the group")
    {
        Item = new Field("", "string", "a prefix"),
    };

    private static readonly Field Owner = new("application", "string", "the application whose keys they are, if any");
    private static readonly Field Name = new("name", "string", "its name");
    private static readonly Field OnlySlot = new("slot", "integer", "the slot of all its keys, unless they are spread");

    private static readonly Field Applications = new("applications", "array", "the applications of the cluster")
    {
        Item = new Field("", "object", "an application") { Fields = [Name, OnlySlot] },
    };

    private static readonly Field Groups = new("groups", "array",
        "groups of related slots: slots whose keys were used in the same command or transaction in the last month")
    {
        Item = new Field("", "object", "a group of slots") { Fields = [Slots, Required, Growing, Commands, Prefixes, Owner] },
    };

    /// <summary>The field.</summary>
    public static Field Report { get; } = new("report", "object", "with report=true: the data for planning slot moves")
    {
        Fields = [Level, StoreBytes, MaxStoreBytes, IndexBytes, MaxIndexBytes, Evicts, SlotBytes, Groups, Applications],
    };

    /// <summary>Writes the field. Only a user who may read all keys gets their prefixes (P13).</summary>
    public static void Write(Utf8JsonWriter json, SlotReport report, bool showsPrefixes)
    {
        json.WriteStartObject(Report.Name);
        json.WriteNumber(Level.Name, report.FeatureLevel);
        json.WriteNumber(StoreBytes.Name, report.StoreBytes);
        json.WriteNumber(MaxStoreBytes.Name, report.MaxStoreBytes);
        json.WriteNumber(IndexBytes.Name, report.Indexes.Bytes);
        json.WriteNumber(MaxIndexBytes.Name, report.Indexes.MaxBytes);
        json.WriteBoolean(Evicts.Name, report.Evicts);
        json.WriteStartArray(SlotBytes.Name);
        foreach (long bytes in report.SlotBytes) json.WriteNumberValue(bytes);
        json.WriteEndArray();
        json.WriteStartArray(Groups.Name);
        foreach (LinkedGroup group in report.Groups()) Write(json, group, showsPrefixes);
        json.WriteEndArray();
        json.WriteStartArray(Applications.Name);
        foreach (ApplicationOptions application in report.Applications)
        {
            json.WriteStartObject();
            json.WriteString(Name.Name, application.Name);
            if (Databases.SlotOfApplication(application.Id) is { } slot) json.WriteNumber(OnlySlot.Name, slot);
            json.WriteEndObject();
        }

        json.WriteEndArray();
        json.WriteEndObject();
    }

    private static void Write(Utf8JsonWriter json, LinkedGroup group, bool showsPrefixes)
    {
        var slots = new SlotSet();
        foreach (int slot in group.Slots) slots.Add(slot);
        json.WriteStartObject();
        json.WritePropertyName(Slots.Name);
        ClusterPage.WriteSlots(json, slots.Ranges);
        json.WriteBoolean(Required.Name, group.IsRequired);
        if (group.Application is { } application) json.WriteString(Owner.Name, application);
        if (group.IsGrowing) json.WriteBoolean(Growing.Name, true);
        if (group.Examples.Count > 0) json.WriteStrings(Commands.Name, group.Examples.Select(static one => one.Command).Distinct());
        IEnumerable<string> prefixes = group.Examples.SelectMany(static one => (string[])[one.FirstPrefix, one.OtherPrefix]);
        if (group.Examples.Count > 0 && showsPrefixes) json.WriteStrings(Prefixes.Name, prefixes.Except([""]));
        json.WriteEndObject();
    }
}
