using Gache.Log.Files;
using Gache.Replication;
using Gache.Store.Settings;

namespace Gache.Lifecycle;

/// <summary>
/// Keeps the cluster's options in the data folder, so that a node has them before it has read its log. The file also names the options
/// that the node shared with the cluster by its own command line. See the DESIGN.md of Gache.Node, "Options of the cluster".
/// </summary>
internal sealed class OptionsFile
{
    private const string Name = "options";
    private const string TakerName = "takes-options"; // only its existence counts

    private readonly DataFolder folder;
    private readonly LiveSettings live;
    private readonly Lock disk = new();
    private string[] written;

    private OptionsFile(DataFolder folder, LiveSettings live)
    {
        (this.folder, this.live) = (folder, live);
        written = folder.ReadLinesIfWhole(Name) is { Length: >= 2 } lines ? lines : [DataFolder.Format, ClusterSettings.None.ToBase64()];
    }

    /// <summary>Reads the file into the settings, and keeps it up to date from then on.</summary>
    /// <exception cref="FileFailedException">The folder cannot be used.</exception>
    public static OptionsFile Open(DataFolder folder, LiveSettings live, INodeThreads threads)
    {
        var file = new OptionsFile(folder, live);
        file.Load();
        if (live.Own.Taken.Count > 0 && folder.Read(TakerName) is null) folder.WriteLines(TakerName, [DataFolder.Format]);
        live.Follow(_ =>
        {
            if (!file.Describe().SequenceEqual(Volatile.Read(ref file.written))) threads.Run(file.Write);
        });
        return file;
    }

    /// <summary>Reads the file before the API port opens, because a client remembers the first Redis mode that it sees.</summary>
    /// <remarks>It creates and changes nothing, and fails as <see cref="Open"/> does.</remarks>
    public static void Preload(string path, LiveSettings live)
    {
        if (Directory.Exists(path)) new OptionsFile(new DataFolder(RealFileSystem.Instance, path), live).Load();
        else live.Assume(KeptDefaults.None);
    }

    /// <summary>Writes the file of a restored folder, so that its node has the defaults of a new cluster while it loads.</summary>
    /// <exception cref="FileFailedException">The folder cannot be used.</exception>
    public static void WriteOfNewCluster(DataFolder folder) =>
        folder.WriteLines(Name, [DataFolder.Format, ClusterSettings.OfDefaults(KeptDefaults.None).ToBase64()]);

    /// <summary>Makes this node's options those of the cluster, durably. Call this only while it is the cluster's only node.</summary>
    /// <remarks>The data may need a present <c>--overflow</c>. The running node changes that option once it knows its size.</remarks>
    public void Publish(DateTimeOffset now)
    {
        bool hasOverflow = ClusterOption.OverflowIn(live.Known.Cluster) is not null;
        live.Publish(ClusterOption.All.Where(option => !hasOverflow || option != ClusterOption.Overflow), now);
        Write();
    }

    /// <summary>Returns the line that names an option. A released version does not recognize the line of a newer value.</summary>
    /// <remarks>A rollback must remove such a value from the command line. That must not count as a wish for the default.</remarks>
    private static string LineOf(ClusterOption option, ClusterSettings cluster) =>
        option.FindIn(cluster) == cluster.TextOf(option.Id) ? option.Name : $"{option.Name} {option.FindIn(cluster)}";

    private void Load()
    {
        // The command line of a node that an earlier version has set up must keep its meaning. One that only routes has just its peers.
        bool isNew = folder.IsEmpty && folder.Read(ClusterLink.PeersFile) is null;
        if (!isNew && folder.Read(TakerName) is null) live.Own = live.Own with { Taken = [] };

        // Without an identity, the file may be of another cluster that the node has looked for.
        var known = ClusterSettings.FromBase64(written[1]);
        if (!folder.IsEmpty) Restore(known);
        else if ((isNew ? KeptDefaults.None : known.Kept) is { } defaults) live.Assume(defaults);
    }

    private void Restore(ClusterSettings known)
    {
        ClusterOption[] revoked = [.. ClusterOption.All.Where(one => written.Contains(LineOf(one, known)) && !IsGiven(one, known))];
        ClusterOption[] taken = [.. live.Own.Taken.Except(revoked)]; // the operator has removed the others, and means their defaults
        live.Own = live.Own with { Taken = taken, Revoked = known.Only(id => revoked.Any(option => option.IsStoredIn(id))) };
        live.Merge(known);
    }

    private bool IsGiven(ClusterOption option, ClusterSettings cluster) =>
        option.Write(live.Own.GivenIn(cluster)) == option.ValueIn(cluster);

    private string[] Describe()
    {
        ClusterSettings known =
            live.Known.Cluster.Only(static id => id is SettingId.Json or SettingId.KeptDefaults || ClusterOption.IsOption(id));
        IEnumerable<ClusterOption> own = ClusterOption.All.Where(option => IsGiven(option, known) || live.IsRevoked(option));
        IEnumerable<string> names = own.Where(one => one.ValueIn(known) != one.Default).Select(one => LineOf(one, known));
        return [DataFolder.Format, known.ToBase64(), .. names];
    }

    private void Write()
    {
        lock (disk)
        {
            string[] lines = Describe();
            if (lines.SequenceEqual(written)) return;
            try
            {
                folder.WriteLines(Name, lines);
                Volatile.Write(ref written, lines);
            }
            catch (FileFailedException)
            {
                // The log has the options, too. The next start gets them a moment later.
            }
        }
    }
}
