using Gache.Lifecycle;
using Gache.Log.Files;
using Microsoft.Extensions.Logging;

namespace Gache.Node.Access;

/// <summary>
/// The copy of the rights in the node's data folder. A node uses it if it starts while the shard with the rights is down.
/// </summary>
internal sealed partial class SavedAccess(DataFolder folder, ILogger log) : ISavedAccess
{
    /// <summary>The name of the file.</summary>
    public const string Name = DataFolder.AccessName;

    private bool isFailing; // retries add no lines to the log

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
    public bool TryWrite(byte[] document)
    {
        try
        {
            folder.Replace(Name, document);
            isFailing = false;
        }
        catch (FileFailedException failure)
        {
            if (!isFailing) LogFailed(log, failure.Message);
            isFailing = true;
        }

        return !isFailing;
    }

    [LoggerMessage(EventId = 415, Level = LogLevel.Warning,
        Message = "could not use the saved copy of the permissions ({Why}). "
            + "If this node restarts while the shard that stores the permissions is down, its list of users will be outdated or missing")]
    private static partial void LogFailed(ILogger log, string why);
}
