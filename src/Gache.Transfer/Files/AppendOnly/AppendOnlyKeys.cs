using System.Text;
using Gache.Commands.Scripts.Functions;
using Gache.Rdb;
using Gache.Transfer.Follow;
using Gache.Transfer.Model;

namespace Gache.Transfer.Files.AppendOnly;

/// <summary>Returns the keys that Redis would have after a start with some append-only files. DESIGN.md says how.</summary>
/// <param name="files">The files, in their order.</param>
/// <param name="hasManifest">True if a manifest has listed them.</param>
/// <param name="report">Gets warnings.</param>
/// <param name="clock">The clock for times to live, which only old servers write.</param>
internal sealed class AppendOnlyKeys(List<AppendOnlyFile> files, bool hasManifest, TransferReport report, TimeProvider clock)
{
    private const long MaxLibraryBytes = 1 << 30;

    private readonly ScratchNames names = new();
    private readonly long date = clock.GetUtcNow().ToUnixTimeMilliseconds();
    private bool needsAllKeys; // a command reads keys that it does not name

    /// <summary>The code of the libraries of functions. It is known after the last key.</summary>
    public List<byte[]> Libraries { get; } = [];

    /// <summary>True if the files define or change search indexes. It is known after the last key.</summary>
    public bool HasIndexes { get; private set; }

    /// <summary>Returns the keys. Keys and fields keep their dates, also those that have passed.</summary>
    /// <exception cref="TransferException">A file is damaged, or a part is missing. That is thrown before the first key.</exception>
    public IEnumerable<SourceKey> ReadAll()
    {
        report.Progress = "checking the append-only file";
        Check();
        report.Progress = null;
        using var store = new ScratchStore(date);
        RdbKeys? first = files[0].OpenKeys();
        foreach (SourceKey key in first?.ReadAll() ?? [])
        {
            byte[] name = ScratchNames.NameOf(key.Database, key.Name);
            if (needsAllKeys) names.Used.TryAdd(name, (key.Database, key.Name));
            if (names.Used.ContainsKey(name)) store.Load(key with { Database = 0, Name = name });
            else if (names.DatabaseOf(key.Database) is { } database) yield return key with { Database = database };
        }

        Libraries.AddRange(first?.Libraries ?? []);
        HasIndexes |= first?.Indexes is not null;
        report.Progress = "replaying the append-only file";
        names.Rewind();
        foreach (AppendOnlyFile file in files) file.ReadCommands(command => Follow(file, command, store));
        report.Progress = null;
        foreach ((byte[] name, (long table, byte[] realName)) in names.Used)
        {
            if (names.DatabaseOf(table) is { } database && store.Read(name) is { } key)
                yield return key with { Database = database, Name = realName };
        }
    }

    /// <summary>Reads all files once. That finds damage, the keys that commands use, and the fate of each database.</summary>
    private void Check()
    {
        files[0].CheckKeys();
        foreach (AppendOnlyFile file in files)
        {
            file.ReadCommands(command => Follow(file, command, store: null));
            if (file.CutAt is not { } offset) continue;
            string cut = $"{file.Name} is truncated in the middle of the command or transaction at byte {offset}";
            if (file == files[^1]) report.Warn($"{cut}. The import skips the incomplete part, as Redis does after a crash");
            else report.Doubt($"{cut}. A crash cannot explain this, because it is not the last file");
        }

        if (!hasManifest && (AppendOnlyFolder.IsPart(files[0].Name) || files[0] is { IsBase: true, HasCommands: false }))
            report.Doubt($"{files[0].Name} is only a part of an appendonlydir, and its manifest is missing. Import the whole directory");
    }

    /// <summary>Takes the next command. The first reading has no store, and runs nothing.</summary>
    private void Follow(AppendOnlyFile file, SourceCommand whole, ScratchStore? store)
    {
        if (whole.Name == "FUNCTION" && whole.Arguments.Length > 1)
        {
            if (store is not null) ChangeLibraries(whole);
            return;
        }

        HasIndexes |= whole.ChangesOnlyIndexes;
        if (whole.ChangesOnlyIndexes || names.TryChangeDatabases(whole)) return;
        foreach (SourceCommand command in whole.Simplify(date))
        {
            if (command.FindUnknown() is { } reason)
            {
                report.Doubt(
                    $"{file.Name} contains the command {TransferReport.Quote(command.Arguments[0])}: {reason}. "
                    + "Start a Redis server with these files, and import from that server");
                continue;
            }

            needsAllKeys |= command.HasPatterns;
            SourceCommand translated = names.Translate(command);
            store?.Run(translated);
        }
    }

    private void ChangeLibraries(SourceCommand command)
    {
        if (command.Has(1, "FLUSH") || (command.Has(1, "RESTORE") && command.Has(3, "FLUSH"))) Libraries.Clear();
        if (command.Has(1, "DELETE")) Remove(Encoding.UTF8.GetString(command.Arguments[^1]));
        foreach (byte[] code in ReadLibraries(command))
        {
            Remove(LibraryHead.NameOf(code));
            Libraries.Add(code);
        }

        void Remove(string name) => Libraries.RemoveAll(code => LibraryHead.NameOf(code) == name);
    }

    private static List<byte[]> ReadLibraries(SourceCommand command)
    {
        if (command.Has(1, "LOAD")) return [command.Arguments[^1]];
        if (!command.Has(1, "RESTORE")) return [];
        try
        {
            return command.Arguments is [_, _, var payload, ..] && RdbPayload.IsIntact(payload)
                ? RdbPayload.ReadLibraries(payload, MaxLibraryBytes)
                : throw new TransferException("the payload of a FUNCTION RESTORE in the append-only file is damaged");
        }
        catch (RdbException fault)
        {
            throw new TransferException($"the payload of a FUNCTION RESTORE in the append-only file cannot be read {fault.Message}");
        }
    }
}
