namespace Gache.Rdb.Reading;

/// <summary>Reads the data that a module keeps beside the keys.</summary>
internal static class ModuleState
{
    private const int MaxTexts = 100_000;
    private const int MaxTextBytes = 1_024;

    /// <summary>Returns a record if the data has search indexes of Redis or Valkey. Without indexes it has only numbers.</summary>
    public static RdbSearchIndexes? Read(RdbInput input)
    {
        List<byte[]> texts = [];
        bool hasTexts = false;
        string type = ForeignValues.SkipModule(input, input.ReadNumber(), text =>
        {
            hasTexts = true;
            if (texts.Count < MaxTexts && text is [_, .., 0] && text.Length <= MaxTextBytes) texts.Add(text[..^1]);
        });
        return hasTexts && type is "ft_index0" or "Vk-Search" ? new RdbSearchIndexes(texts) : null;
    }
}
