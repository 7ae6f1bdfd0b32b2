namespace Gache.Lua.Compiler;

/// <summary>The tokens. A token of one character has the character's code.</summary>
internal enum TokenKind
{
    Hash = '#', Percent = '%', OpenParen = '(', CloseParen = ')', Star = '*', Plus = '+', Comma = ',', Minus = '-', Dot = '.',
    Slash = '/', Colon = ':', Semicolon = ';', Less = '<', Assign = '=', Greater = '>', OpenBracket = '[', CloseBracket = ']',
    Caret = '^', OpenBrace = '{', CloseBrace = '}',

    // These are in the order of Lexer.Spellings.
    And = 256, Break, Do, Else, Elseif, End, False, For, Function, If, In, Local, Nil, Not, Or, Repeat, Return, Then, True, Until, While,
    Concat, Dots, Equal, GreaterOrEqual, LessOrEqual, NotEqual, Number, Name, Text, EndOfSource,
}
