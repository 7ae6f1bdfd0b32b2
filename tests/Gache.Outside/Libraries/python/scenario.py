# Repeats the rounds of all scenarios at the same time. ../DESIGN.md describes what the test expects of this program.
import os, sys, threading, time, traceback

LOCK_SECONDS = 10
FIRST_ROUNDS = 3
LAST_ROUNDS = 20
PAUSE_SECONDS = 0.025


def expect(seen, expected, what):
    if seen != expected:
        raise AssertionError(f'{what}: expected {expected!r}, saw {seen!r}')


class Scenario(threading.Thread):
    def __init__(self, play, addresses):
        super().__init__(name=play.__name__, daemon=True)
        self.play, self.addresses = play, addresses
        self.started = threading.Event()
        self.rounds = 0
        self.has_passed = False

    def run(self):
        try:
            self.play(self, *self.addresses)
            self.has_passed = True
            sys.stdout.write(f'{self.name} passed {self.rounds} rounds\n')
        except Exception:
            sys.stdout.write(f'{self.name} failed in round {self.rounds}: {traceback.format_exc()}')
        sys.stdout.flush()
        self.started.set()

    def repeat(self, play_round, last_seconds=0):
        """Plays rounds until the test says "finish", and then the last rounds, for at least `last_seconds`."""
        def play_while(goes_on):
            while goes_on():
                play_round(self.rounds)
                self.rounds += 1
                time.sleep(PAUSE_SECONDS)

        play_while(lambda: self.rounds < FIRST_ROUNDS)
        self.started.set()
        play_while(lambda: not os.path.exists('finish'))
        last_round, end = self.rounds + LAST_ROUNDS, time.monotonic() + last_seconds
        play_while(lambda: self.rounds < last_round or time.monotonic() < end)


def play_all(*plays):
    scenarios = [Scenario(play, sys.argv[1:3]) for play in plays]
    for scenario in scenarios:
        scenario.start()
    for scenario in scenarios:
        scenario.started.wait()
    print('started\n', end='', flush=True)
    for scenario in scenarios:
        scenario.join()
    sys.exit(0 if all(scenario.has_passed for scenario in scenarios) else 1)
