namespace Gache.Lua.Libraries;

/// <summary>The table <c>math</c>.</summary>
internal static class MathLibrary
{
    private const double RadiansPerDegree = Math.PI / 180;

    public static LuaTable Create()
    {
        var library = new LuaTable { [new LuaString("pi")] = Math.PI, [new LuaString("huge")] = double.PositiveInfinity };
        library.Define("abs", call => call.Return(Math.Abs(call.Number(0))));
        library.Define("ceil", call => call.Return(Math.Ceiling(call.Number(0))));
        library.Define("floor", call => call.Return(Math.Floor(call.Number(0))));
        (string Name, Func<double, double> Function)[] functions =
        [
            ("sqrt", Math.Sqrt), ("exp", Math.Exp), ("log", Math.Log), ("log10", Math.Log10), ("sin", Math.Sin), ("cos", Math.Cos),
            ("tan", Math.Tan), ("asin", Math.Asin), ("acos", Math.Acos), ("atan", Math.Atan), ("sinh", Math.Sinh), ("cosh", Math.Cosh),
            ("tanh", Math.Tanh), ("deg", x => x / RadiansPerDegree), ("rad", x => x * RadiansPerDegree),
        ];
        foreach ((string name, Func<double, double> function) in functions)
            library.Define(name, call => ReturnComputed(call, function(call.Number(0))));
        library.Define("atan2", call => ReturnComputed(call, Math.Atan2(call.Number(0), call.Number(1))));
        library.Define("pow", call => ReturnComputed(call, Math.Pow(call.Number(0), call.Number(1))));
        library.Define("ldexp", call => ReturnComputed(call, Math.ScaleB(call.Number(0), (int)call.Integer(1))));
        library.Define("fmod", Remainder);
        library.Define("mod", Remainder);
        library.Define("modf", SplitAtPoint);
        library.Define("frexp", SplitExponent);
        library.Define("min", call => Extreme(call, -1));
        library.Define("max", call => Extreme(call, 1));
        library.Define("random", Random);
        library.Define("randomseed", call => call.Run.Libraries.Seed((int)call.Integer(0)));
        return library;
    }

    private static void ReturnComputed(LuaCall call, double result)
    {
        call.Run.Budget.Charge(Cost.MathFunction);
        call.Return(result);
    }

    /// <summary>The C library may take a step for each bit by which the exponents differ.</summary>
    private static void Remainder(LuaCall call)
    {
        (double dividend, double divisor) = (call.Number(0), call.Number(1));
        call.Run.Budget.Charge(Math.Clamp((long)Math.ILogB(dividend) - Math.ILogB(divisor), 0, 2100) * Cost.ScannedByte);
        ReturnComputed(call, dividend % divisor);
    }

    private static void SplitAtPoint(LuaCall call)
    {
        double number = call.Number(0), whole = Math.Truncate(number);
        call.Return(whole);
        call.Return(Math.CopySign(double.IsInfinity(number) ? 0 : number - whole, number));
    }

    private static void SplitExponent(LuaCall call)
    {
        double number = call.Number(0);
        int exponent = number == 0 || !double.IsFinite(number) ? 0 : Math.ILogB(number) + 1;
        ReturnComputed(call, Math.ScaleB(number, -exponent));
        call.Return(exponent);
    }

    private static void Extreme(LuaCall call, int sign)
    {
        call.Run.Budget.Charge((long)call.Count * Cost.CopiedValue);
        double extreme = call.Number(0);
        for (int i = 1; i < call.Count; i++)
        {
            double number = call.Number(i);
            if (number * sign > extreme * sign) extreme = number;
        }

        call.Return(extreme);
    }

    private static void Random(LuaCall call)
    {
        double fraction = call.Run.Libraries.NextRandom() % int.MaxValue / (double)int.MaxValue;
        if (call.Count > 2) throw call.Run.Error("wrong number of arguments");
        if (call.Count == 0)
        {
            call.Return(fraction);
            return;
        }

        double lowest = call.Count == 1 ? 1 : (int)call.Integer(0), highest = (int)call.Integer(call.Count - 1);
        if (lowest > highest) throw call.BadArgument(call.Count - 1, "interval is empty");
        call.Return(Math.Floor(fraction * (highest - lowest + 1)) + lowest);
    }
}
