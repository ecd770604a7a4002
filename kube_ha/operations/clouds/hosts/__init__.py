"""Operations on the user's own servers."""
