using Gache.Lua.Execution;

namespace Gache.Lua;

/// <summary>The body of a function that is written in C#. It gives each of its results to <see cref="LuaCall.Return"/>.</summary>
/// <remarks>A script can catch a <see cref="LuaErrorException"/>. Any other exception aborts the run and reaches the host.</remarks>
public delegate void LuaHostFunction(LuaCall call);

/// <summary>A function of a script or of the host.</summary>
public sealed class LuaFunction
{
    /// <summary>Makes a function of the host. Runs on several threads may share it.</summary>
    public LuaFunction(LuaHostFunction body) => Body = body;

    internal LuaFunction(Prototype prototype, Upvalue[] upvalues) => (Prototype, Upvalues) = (prototype, upvalues);

    internal LuaHostFunction? Body { get; }

    internal Prototype? Prototype { get; }

    internal Upvalue[] Upvalues { get; } = [];
}
