using Gache.Log.Files;
using Gache.Node.Life;
using Microsoft.Extensions.Logging;

namespace Gache.Node.Access;

/// <summary>
/// The copy of the rights in the node's data folder. A node uses it if it starts while the shard with the rights is down.
/// </summary>
internal sealed partial class SavedAccess(DataFolder folder, ILogger log) : ISavedAccess
{
    /// <summary>The name of the file.</summary>
    public const string Name = "access";

    /// <inheritdoc/>
    public byte[]? Read()
    {
        try
        {
            return folder.Read(Name);
        }
        catch (FileFailedException failure)
        {
            LogFailed(log, failure.Message);
            return null;
        }
    }

    /// <inheritdoc/>
    public void Write(byte[] document)
    {
        try
        {
            folder.Replace(Name, document);
        }
        catch (FileFailedException failure)
        {
            LogFailed(log, failure.Message);
        }
    }

    [LoggerMessage(EventId = 415, Level = LogLevel.Warning,
        Message = "could not use the saved copy of the rights ({Why}); if this node starts while the shard that keeps the rights is down, "
            + "only the cluster's key can log in")]
    private static partial void LogFailed(ILogger log, string why);
}
