namespace Gache.Simulation.Network;

/// <summary>The lines between machines, which can be cut in each direction.</summary>
public sealed class Lines
{
    private readonly HashSet<(string From, string To)> cut = [];

    /// <summary>Raised after a line was cut or healed.</summary>
    public event Action? Changed;

    /// <summary>Returns true if something sent from one address can reach the other.</summary>
    public bool IsOpen(string from, string to) => cut.Count == 0 || !cut.Contains((from, to));

    /// <summary>Cuts one direction of a line.</summary>
    public void CutOneWay(string from, string to)
    {
        if (from != to && cut.Add((from, to))) Changed?.Invoke();
    }

    /// <summary>Cuts both directions of a line.</summary>
    public void Cut(string one, string other)
    {
        CutOneWay(one, other);
        CutOneWay(other, one);
    }

    /// <summary>Cuts every line between two groups.</summary>
    public void Split(IReadOnlyCollection<string> side, IReadOnlyCollection<string> otherSide)
    {
        foreach (string one in side)
        {
            foreach (string other in otherSide) Cut(one, other);
        }
    }

    /// <summary>Heals every line.</summary>
    public void Heal()
    {
        if (cut.Count == 0) return;
        cut.Clear();
        Changed?.Invoke();
    }
}
