using Gache.Profile;

// Makes a profile for the native compiler from the runtime's counts: gache-profile OUT FOLDER[:FOLDER…] COUNTS…
// Or checks that a profile matches the assemblies in a folder: gache-profile --check PROFILE FOLDER
// Code that runs less often is not hot. Having no profile is better than one that marks it as cold.
const long Fewest = 2_000;
if (args is ["--check", string existing, string folder])
{
    using var present = new Assemblies([folder]);
    if (ProfiledMethods.FindMismatch(existing, present) is not { } mismatch) return 0;
    Console.Error.WriteLine($"{existing} does not match the code: {mismatch}. Make a new one with bench/profile, and commit it");
    return 1;
}

if (args.Length < 3)
{
    Console.Error.WriteLine("usage: gache-profile <profile to write> <folders of the assemblies, with colons> <files with the runtime's counts> ...");
    return 64;
}

using var assemblies = new Assemblies(args[1].Split(':'));
var search = new MethodSearch(assemblies);
var profile = new ProfileFile(assemblies);
var seen = new HashSet<string>(StringComparer.Ordinal);
int added = 0, unknown = 0;
foreach (MethodCounts counts in args.Skip(2).SelectMany(CountsText.Read).Where(counts => counts.Most >= Fewest).OrderByDescending(counts => counts.Most))
{
    if (!seen.Add($"{counts.Name} {counts.Signature}")) continue; // take the busiest method of a name: the runtime does not say which type arguments a generic one had
    int named = search.Find(counts).Count(method => profile.TryAdd(method, counts));
    if (named == 0) unknown++;
    added += named;
}

profile.Write(args[0]);
Console.WriteLine($"{added} methods, and {unknown} more that could not be named");
return 0;
