"""Read the options of a rendered load balancer configuration."""


def options(configuration: str, keyword: str) -> list[list[str]]:
    """Return the words of every line that begins with `keyword`."""
    lines = (line.split() for line in configuration.splitlines())
    return [words for words in lines if words[:1] == [keyword]]
