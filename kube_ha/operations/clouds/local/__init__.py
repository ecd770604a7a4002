"""Operations on the local cloud."""
