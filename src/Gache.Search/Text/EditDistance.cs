using System.Text;

namespace Gache.Search.Text;

/// <summary>Compares UTF-8 words by their Levenshtein distance, which counts inserted, deleted and replaced characters.</summary>
internal static class EditDistance
{
    private const int MaxCharacterBytes = 4;
    private const int CellsPerUnit = 16;

    /// <summary>Returns whether some edits turn a word of at most <see cref="Limits.FuzzyBytes"/> into a term.</summary>
    public static bool IsWithin(ReadOnlySpan<byte> word, ReadOnlySpan<byte> term, int edits, WorkMeter meter)
    {
        if (Math.Abs(word.Length - term.Length) > edits * MaxCharacterBytes) return false;
        Span<int> letters = stackalloc int[word.Length];
        int count = 0;
        while (!word.IsEmpty) letters[count++] = Take(ref word);

        // row[i] is the distance between the word's first i characters and the part of the term that was read.
        Span<int> row = stackalloc int[count + 1];
        for (int i = 0; i <= count; i++) row[i] = i;
        while (!term.IsEmpty)
        {
            int letter = Take(ref term);
            int diagonal = row[0]++;
            int least = row[0];
            for (int i = 1; i <= count; i++)
            {
                int replaced = diagonal + (letters[i - 1] == letter ? 0 : 1);
                diagonal = row[i];
                row[i] = Math.Min(replaced, Math.Min(row[i], row[i - 1]) + 1);
                least = Math.Min(least, row[i]);
            }

            meter.Spend(1 + (count / CellsPerUnit));
            if (least > edits) return false;
        }

        return row[count] <= edits;
    }

    private static int Take(ref ReadOnlySpan<byte> text)
    {
        Rune.DecodeFromUtf8(text, out Rune rune, out int length);
        text = text[length..];
        return rune.Value;
    }
}
