namespace Gache.Lifecycle;

/// <summary>The options do not fit the data folder. The message says which ones are missing.</summary>
public sealed class NodeMisconfiguredException(string message) : Exception(message);
