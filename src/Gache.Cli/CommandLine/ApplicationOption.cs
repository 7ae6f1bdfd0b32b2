using System.CommandLine;
using Gache.Node.Access;
using Gache.Primitives;

namespace Gache.Cli.CommandLine;

/// <summary>The option <c>--app</c> of the commands on keys.</summary>
internal static class ApplicationOption
{
    /// <summary>Creates the option.</summary>
    public static Option<string?> Create() => new("--app")
    {
        HelpName = "NAME",
        Description = "As an administrator, use the keys of this application",
        CustomParser = static result =>
        {
            string name = TypedText.Clean(result.Tokens[0].Value);
            if (!Application.IsName(name)) result.AddError($"--app: {Application.NameForm}");
            return name;
        },
    };
}
