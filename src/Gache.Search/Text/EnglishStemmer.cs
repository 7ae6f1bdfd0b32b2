using System.Buffers;
using System.Text;
using System.Text.Unicode;

namespace Gache.Search.Text;

/// <summary>Finds stems by the Porter2 algorithm of Snowball 2, which RediSearch uses. It names the steps and regions.</summary>
internal ref struct EnglishStemmer
{
    /// <summary>A longer word is its own stem.</summary>
    public const int MaxWordBytes = 128;

    private static readonly SearchValues<char> Vowels = SearchValues.Create("aeiouy");

    // In each table, a suffix stands before the shorter suffixes that it ends with.
    private static readonly Rule[] Step1BRules = Rules("eedly>ee eed>ee ingly> edly> ing> ed>");

    private static readonly Rule[] Step2Rules = Rules(
        "ational>ate tional>tion ization>ize ation>ate ator>ate izer>ize enci>ence anci>ance alism>al aliti>al iviti>ive biliti>ble "
        + "fulness>ful ousness>ous iveness>ive ogi>og abli>able bli>ble entli>ent alli>al ousli>ous fulli>ful lessli>less li>");

    private static readonly Rule[] Step3Rules = Rules("ational>ate tional>tion alize>al icate>ic iciti>ic ical>ic ful> ness> ative>");

    private static readonly Rule[] Step4Rules =
        Rules("al> ance> ence> er> ic> able> ible> ant> ement> ment> ent> ism> ate> iti> ous> ive> ize> ion>");

    private readonly Span<char> letters;
    private readonly int r1;
    private readonly int r2;
    private int length;

    private EnglishStemmer(Span<char> word)
    {
        letters = word;
        length = word.Length;

        // A "y" that acts as a consonant becomes "Y".
        for (int at = 0; at < length; at++)
        {
            if (word[at] == 'y' && (at == 0 || IsVowel(at - 1))) word[at] = 'Y';
        }

        if (Word.StartsWith("gener") || Word.StartsWith("arsen")) r1 = 5;
        else r1 = Word.StartsWith("commun") ? 6 : RegionAfter(0);
        r2 = RegionAfter(r1);
    }

    private readonly ReadOnlySpan<char> Word => letters[..length];

    /// <summary>Returns the stem of a word in lower case. The buffer needs <see cref="MaxWordBytes"/>.</summary>
    public static ReadOnlySpan<byte> Stem(ReadOnlySpan<byte> word, Span<byte> buffer)
    {
        if (word.Length is < 3 or > MaxWordBytes || char.IsAsciiDigit((char)word[^1]) || !Utf8.IsValid(word)) return word;
        Span<char> letters = stackalloc char[MaxWordBytes];
        letters = letters[..Encoding.UTF8.GetChars(word, letters)];
        if (letters is "sky" or "news" or "howe" or "atlas" or "cosmos" or "bias" or "andes" || letters.Length < 3) return word;
        if (IrregularStem(letters) is { } irregular) return buffer[..Encoding.UTF8.GetBytes(irregular, buffer)];

        var stemmer = new EnglishStemmer(letters[0] == '\'' ? letters[1..] : letters);
        stemmer.Step1A();
        if (stemmer.Word is not ("inning" or "outing" or "canning" or "herring" or "earring" or "proceed" or "exceed" or "succeed"))
        {
            stemmer.Step1B();
            stemmer.Step1C();
            stemmer.Steps2To4();
            stemmer.Step5();
        }

        letters.Replace('Y', 'y');
        int length = Encoding.UTF8.GetBytes(stemmer.Word, buffer);
        return buffer[..length];
    }

    private static string? IrregularStem(ReadOnlySpan<char> word) => word switch
    {
        "skis" => "ski",
        "skies" => "sky",
        "dying" => "die",
        "lying" => "lie",
        "tying" => "tie",
        "idly" => "idl",
        "gently" => "gentl",
        "ugly" => "ugli",
        "early" => "earli",
        "only" => "onli",
        "singly" => "singl",
        _ => null,
    };

    private static Rule[] Rules(string table) =>
        [.. table.Split(' ').Select(rule => rule.Split('>')).Select(sides => new Rule(sides[0], sides[1]))];

    private void Step1A()
    {
        if (Word.EndsWith("'")) length--;
        if (Word.EndsWith("'s")) length -= 2;
        if (Word.EndsWith("sses")) length -= 2;
        else if (Word.EndsWith("ied") || Word.EndsWith("ies")) length -= length > 4 ? 2 : 1;
        else if (Word is [.., not ('u' or 's'), 's'] && Word[..^2].ContainsAny(Vowels)) length--;
    }

    private void Step1B()
    {
        if (Match(Step1BRules, out int start) is not { } rule) return;
        if (rule.Replacement.Length > 0)
        {
            if (start >= r1) Apply(rule);
            return;
        }

        if (!Word[..start].ContainsAny(Vowels)) return;
        Apply(rule);
        if (Word.EndsWith("at") || Word.EndsWith("bl") || Word.EndsWith("iz")) letters[length++] = 'e';
        else if (length >= 2 && Word[^1] == Word[^2] && Follows(length, "bdfgmnprt")) length--;
        else if (length == r1 && HasShortSyllableBefore(length)) letters[length++] = 'e';
    }

    private readonly void Step1C()
    {
        if (length > 2 && Follows(length, "yY") && !IsVowel(length - 2)) letters[length - 1] = 'i';
    }

    private void Steps2To4()
    {
        if (Match(Step2Rules, out int start) is { } second && start >= r1 && Allows(second, start)) Apply(second);
        if (Match(Step3Rules, out start) is { } third && start >= r1 && Allows(third, start)) Apply(third);
        if (Match(Step4Rules, out start) is { } fourth && start >= r2 && Allows(fourth, start)) Apply(fourth);
    }

    private void Step5()
    {
        int last = length - 1;
        bool dropsE = Word.EndsWith("e") && (last >= r2 || (last >= r1 && !HasShortSyllableBefore(last)));
        if (dropsE || (Word.EndsWith("ll") && last >= r2)) length--;
    }

    private readonly bool Allows(Rule rule, int start) => rule.Suffix switch
    {
        "ogi" => Follows(start, "l"),
        "li" => Follows(start, "cdeghkmnrt"),
        "ion" => Follows(start, "st"),
        "ative" => start >= r2,
        _ => true,
    };

    private readonly Rule? Match(Rule[] rules, out int start)
    {
        foreach (Rule rule in rules)
        {
            start = length - rule.Suffix.Length;
            if (start >= 0 && letters[start] == rule.Suffix[0] && Word.EndsWith(rule.Suffix)) return rule;
        }

        start = 0;
        return null;
    }

    private void Apply(Rule rule)
    {
        length -= rule.Suffix.Length;
        rule.Replacement.CopyTo(letters[length..]);
        length += rule.Replacement.Length;
    }

    private readonly bool IsVowel(int at) => Vowels.Contains(letters[at]);

    private readonly bool Follows(int at, string anyOf) => at > 0 && anyOf.Contains(letters[at - 1]);

    private readonly bool HasShortSyllableBefore(int end) =>
        end >= 2 && IsVowel(end - 2) && !IsVowel(end - 1) && (end == 2 || !(IsVowel(end - 3) || Follows(end, "wxY")));

    private readonly int RegionAfter(int start)
    {
        for (int at = start + 1; at < length; at++)
        {
            if (IsVowel(at - 1) && !IsVowel(at)) return at + 1;
        }

        return length;
    }

    private sealed record Rule(string Suffix, string Replacement);
}
